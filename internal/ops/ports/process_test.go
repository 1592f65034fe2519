package ports

import (
	"strings"
	"testing"
)

func TestOnlyEvidenceSparesTheProbe(t *testing.T) {
	const both = "ETCD_PEER_CERT_ALLOWED_CN=member ETCD_PEER_TRUSTED_CA_FILE=/ca"
	configured := map[string]string{"peer-cert-allowed-cn": "member", "peer-trusted-ca-file": "/ca"}
	for _, c := range []struct {
		env, args string
		want      bool
	}{
		{both, "etcd", true},
		{both, "docker run etcd", false},
		{"", "etcd", false},
		{"ETCD_PEER_CERT_ALLOWED_CN=member", "etcd", false},
		{both + " ETCD_CONFIG_FILE=/a", "etcd", false},
		{both, "etcd --config-file /a", false},
		{both, "etcd --peer-cert-allowed-cn=", false},
	} {
		get := func(flag string) string { return configured[flag] }
		if got := hasPeerCheck(strings.Fields(c.env), strings.Fields(c.args), get); got != c.want {
			t.Errorf("hasPeerCheck(%q, %q) = %t, want %t", c.env, c.args, got, c.want)
		}
	}
}
