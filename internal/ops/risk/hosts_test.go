package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
)

func TestProxied(t *testing.T) {
	for _, c := range []struct {
		noProxy string
		mode    proxyenv.Mode
		urgency Urgency
		text    string
	}{
		{"localhost", proxyenv.Yes, Soon, "gateway of n1, which Patroni uses, dials its own member through the proxy site:3128 (HTTPS_PROXY)"},
		{"10.0.0.1,10.0.0.2", proxyenv.Auto, Advice, "n1 dials its peers through the proxy site:3128"},
		{"10.0.0.1:2379", proxyenv.Yes, "", ""},
		{"*", proxyenv.Auto, "", ""},
	} {
		f := healthy(3)
		f.Proxy = proxyenv.Facts{Mode: c.mode, Vars: proxyenv.Vars{HTTPS: "http://user:secret@site:3128", NoProxy: c.noProxy}}
		var got Risk
		if all := Find(*f); len(all) > 0 {
			got = all[0]
		}
		if got.Urgency != c.urgency || !strings.Contains(got.Text, c.text) {
			t.Errorf("NO_PROXY=%s: got %+v, want %s %q", c.noProxy, got, c.urgency, c.text)
		}
	}
}
