package etcdconf

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestMergedForRelease checks that each release receives the spelling that it reads, regardless of the spelling in
// the file.
func TestMergedForRelease(t *testing.T) {
	const (
		field, text, list = "PeerTLSInfo:\n  AllowedCN: etcd-member\n", "peer-transport-security:\n  allowed-cn: etcd-member\n", "peer-transport-security:\n  allowed-cn:\n  - etcd-member\n"
		cert, on, off     = "client-transport-security:\n  cert-file: member.pem\n", "enable-grpc-gateway: true\n", "enable-grpc-gateway: false\n"
	)
	for _, c := range []struct{ release, file, want string }{
		{"3.4.34", "", field + cert + on},
		{"3.4.34", text + off, field + cert + off},
		{"3.5.13", list, field + cert},
		{"3.5.14", list, cert + text},
		{"3.5.15", text, cert + list},
		{"3.7.3", field, cert + list},
		{"", "", field + cert + on},
		{"", list, field + cert + on},
		{"", text, field + cert + on + text},
	} {
		conf := OfFile(write(t, t.TempDir(), "etcd.yml", c.file+"name: n1\n"))
		conf.Release, _ = joiner.ParseRelease(c.release)
		_, used := conf.With([]joiner.Setting{{Flag: "cert-file", Value: "member.pem"}, {Flag: allowedCN, Value: "etcd-member"}})
		got, err := conf.Merged(joiner.EtcdConfig{More: used})
		if err != nil || strings.Replace(string(got), "name: n1\n", "", 1) != c.want {
			t.Errorf("etcd %q with %q: %v\n%s", c.release, c.file, err, got)
		}
	}
}
