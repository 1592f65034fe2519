package serving

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// memberWithPages returns a healthy member that serves only these paths, and its port.
func memberWithPages(t *testing.T, pages map[string]string) (joiner.Member, clusterconf.Port) {
	mux := http.NewServeMux()
	for path, body := range pages {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	m := joiner.Member{PeerURLs: []string{server.URL}, ClientURLs: []string{server.URL}}
	m.Health.QuorumConfirmed = true
	return m, clusterconf.Port{Port: uint16(server.Listener.Addr().(*net.TCPAddr).Port), Network: true}
}

func TestProbeLive(t *testing.T) {
	full, etcdsPort := memberWithPages(t, map[string]string{"/v2/keys/": "{}", "/v3/kv/range": "{}", "/metrics": "#\netcd_server_has_leader 1\n"})
	bare, otherPort := memberWithPages(t, map[string]string{"/metrics": "#\nnode_load1 1\n"})
	dead := bare
	dead.Health = joiner.Health{}

	for name, c := range map[string]struct {
		members []joiner.Member
		metrics clusterconf.Port
		want    clusterconf.Live
	}{
		"a dead member has no say":     {[]joiner.Member{full, dead}, etcdsPort, clusterconf.Live{V2: true, Metrics: true}},
		"no member runs":               {[]joiner.Member{dead}, etcdsPort, clusterconf.Live{}},
		"members differ":               {[]joiner.Member{full, bare}, clusterconf.Port{}, clusterconf.Live{}},
		"another program has the port": {[]joiner.Member{bare}, otherPort, clusterconf.Live{NoGateway: true}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := ProbeLive(t.Context(), Client{Identities: []*tls.Config{nil}}, c.members, c.metrics); got != c.want {
				t.Errorf("ProbeLive = %+v, want %+v", got, c.want)
			}
		})
	}
}
