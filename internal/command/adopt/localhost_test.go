package adopt

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
)

func TestMemberAtLocalhost(t *testing.T) {
	const localhost, configured = "http://localhost:2380", "http://10.0.0.1:2380"
	const line = "ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=" + localhost + "\n"
	for name, c := range map[string]struct {
		members      int
		yes, adopted bool
		want         string
		keepsLine    bool
	}{
		"is corrected":              {members: 1, yes: true, want: configured},
		"after an earlier adoption": {members: 1, yes: true, adopted: true, want: configured},
		"not without --yes":         {members: 1, want: localhost},
		"not beside other members":  {members: 3, yes: true, want: localhost, keepsLine: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.command.Yes = c.yes
			m.command.All = false
			m.host.cluster.Members = m.host.cluster.Members[:c.members]
			m.host.cluster.Members[0].PeerURLs = []string{localhost}
			m.host.disk.Members = slices.Clone(m.host.cluster.Members)
			if c.adopted {
				m.write(confwrite.Path, confwrite.Header(command)+"ELASTIC_ETCD_CLUSTER_SIZE=1\n"+line)
				m.must(os.Chmod(m.host.root+confwrite.Path, 0o644))
			}

			report := m.mustAdopt()

			if got := m.host.cluster.Members[0].PeerURLs[0]; got != c.want {
				t.Errorf("listed peer URL = %s, want %s", got, c.want)
			}

			if got := strings.Contains(report.Text, line); got != c.keepsLine {
				t.Errorf("the configuration names localhost = %t, want %t", got, c.keepsLine)
			}
		})
	}
}
