package joiner

import (
	"net/url"
	"strings"
	"testing"
)

// listedAt gives the member with this number other peer URLs.
func listedAt(n int, urls ...string) func(*Cluster) {
	return func(c *Cluster) { c.Members[n-1].PeerURLs = urls }
}

// The hint is a command that an operator will type, so it contains nothing that a member claims, except an IP
// address.
func TestHintForUndialableMember(t *testing.T) {
	for client, want := range map[string]string{
		"http://10.77.0.1:2379":             "http://10.77.0.1:2380",
		"http://[2001:db8::1]:2379":         "'http://[2001:db8::1]:2380'",
		"http://localhost:2379":             "http://ADDRESS:2380",
		"http://0.0.0.0:2379":               "http://ADDRESS:2380",
		"http://$(reboot):2379":             "http://ADDRESS:2380",
		"http://[fe80::1%25;reboot]:2379":   "http://ADDRESS:2380",
		"http://[fd00::1%25$(reboot)]:2379": "http://ADDRESS:2380",
	} {
		o := observed(cluster("healthy", listedAt(1, "http://localhost:2380"), func(c *Cluster) { c.Members[0].ClientURLs = []string{client} }))
		plan := Decide(host(4, size(3)), o)
		if plan.Reason != MemberUndialable || !strings.HasSuffix(plan.Hint, "etcdctl member update "+initialMemberID(1).String()+" --peer-urls="+want) {
			t.Errorf("%s: %s: %s", client, plan.Reason, plan.Hint)
		}
	}
}

func TestUndialableURL(t *testing.T) {
	for raw, want := range map[string]bool{
		"http://10.0.0.1:2380":          false,
		"http://localhost:2380":         false,
		"http://169.254.0.1:2380":       false,
		"http://[fe80::1%25eth0]:2380":  false,
		"http://[fe80::1]:2380":         true,
		"http://[febf::1]:2380":         true,
		"http://[ff02::1]:2380":         true,
		"http://239.1.2.3:2380":         true,
		"http://255.255.255.255:2380":   true,
		"http://[::ffff:224.0.0.1]:238": true,
	} {
		u, err := url.Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		if got := isUndialableURL(u); got != want {
			t.Errorf("%s: undialable %t", raw, got)
		}
	}
}
