package adopt

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/sys/address"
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

func TestHasMoved(t *testing.T) {
	const own, second, gone = "http://10.0.0.1:2380", "http://[fd00::1]:2380", "http://10.0.0.9:2380"
	here := address.Machine{Locals: []address.Local{
		{Prefix: netip.MustParsePrefix("10.0.0.1/24")}, {Prefix: netip.MustParsePrefix("fd00::1/64")},
	}}
	for name, c := range map[string]struct {
		listed, configured []string
		want               bool
	}{
		"a new address":                  {[]string{gone}, []string{own}, true},
		"a new IPv6 address":             {[]string{gone}, []string{second}, true},
		"the same address":               {[]string{own}, []string{own}, false},
		"another port":                   {[]string{"http://10.0.0.1:7001"}, []string{own}, false},
		"one listed address remains":     {[]string{gone, second}, []string{own}, false},
		"a listed name may lead here":    {[]string{"http://etcd.example:2380"}, []string{own}, false},
		"a configured name":              {[]string{gone}, []string{"http://etcd.example:2380"}, false},
		"neither is here, as behind NAT": {[]string{gone}, []string{"http://10.0.0.8:2380"}, false},
	} {
		if got := hasMoved(here, c.listed, c.configured); got != c.want {
			t.Errorf("%s: hasMoved() = %t, want %t", name, got, c.want)
		}
	}

	if hasMoved(address.Machine{}, []string{gone}, []string{own}) {
		t.Error("a machine whose addresses are unknown has moved")
	}
}
