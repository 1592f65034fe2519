package firstaid

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func memberOf(n int) joiner.Member {
	client := fmt.Sprintf("http://10.0.0.%d:2379", n)
	return joiner.Member{
		ID: joiner.ID(n), Name: fmt.Sprint("n", n), PeerURLs: []string{fmt.Sprintf("http://10.0.0.%d:2380", n)},
		ClientURLs: []string{client}, Health: joiner.Health{Reached: client, QuorumConfirmed: true, Following: true},
	}
}

// scene is n1 in a healthy cluster of three, until the words of a test change it.
type scene struct {
	Host
	Facts
	cluster   joiner.Cluster
	hasQuorum bool
	other     *joiner.Cluster
}

func newScene() *scene {
	members := []joiner.Member{memberOf(1), memberOf(2), memberOf(3)}
	s := &scene{cluster: joiner.Cluster{ID: 0xa, Named: true, Leader: 2, Members: members}, hasQuorum: true}
	s.setVersion("3.6.18")
	s.Host = Host{Unit: "etcd.service", listed: []string{"n1", "n2", "n3"}, ownURLs: members[0].PeerURLs}
	s.Invocation = advice.Invocation{Flags: []string{"--unit=etcd.service"}, TakesFlags: map[string]bool{
		"doctor": true, "repair": true, "recover": true, "adopt": true, "evict": true, "maintain": true,
	}}
	s.Policy = joiner.Policy{Name: "n1", PeerURLs: members[0].PeerURLs, DataDir: "/var/lib/etcd", Announces: true}
	s.Seen.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 0xa, MemberID: 1, Running: true, Members: slices.Clone(members)}
	s.Now = time.Date(2027, 1, 4, 3, 0, 0, 0, time.UTC)
	return s
}

func (s *scene) setVersion(version string) {
	for i := range s.cluster.Members {
		s.cluster.Members[i].Details.Version = version
	}
}

func (s *scene) stop(n int) {
	s.cluster.Members[n-1].Health = joiner.Health{Refused: true, Stalled: joiner.Duration(time.Second)}
	s.Seen.Disk.Running = s.Seen.Disk.Running && n != 1
}

var changes = map[string]func(*scene){
	"stopped":   func(s *scene) { s.stop(1) },
	"n2-down":   func(s *scene) { s.stop(2) },
	"n3-down":   func(s *scene) { s.stop(3) },
	"no-quorum": func(s *scene) { s.hasQuorum = false },
	"wiped":     func(s *scene) { s.stop(1); s.Seen.Disk = joiner.Disk{State: joiner.DiskFresh} },
	"damaged": func(s *scene) {
		s.stop(1)
		s.Seen.Disk.State, s.Seen.Disk.Detail = joiner.DiskDamaged, "page 2 is wrong"
	},
	"removed":  func(s *scene) { s.stop(1); s.cluster.Members = s.cluster.Members[1:] },
	"failed":   func(s *scene) { s.stop(1); s.LastError = "flag provided but not defined: -typo" },
	"disabled": func(s *scene) { s.isDisabled = true },
	"blocked":  func(s *scene) { s.isBlocked = true },
	"required": func(s *scene) { s.dependents = []string{"patroni.service"} },
	"copied":   func(s *scene) { s.Install = advice.Of("install this program: `install ./elastic-etcd /usr/local/bin`") },
	"auth":     func(s *scene) { s.lacksLogin = true },
	"nospace":  func(s *scene) { s.cluster.Members[0].Alarms = []string{joiner.AlarmNoSpace} },
	"password": func(s *scene) {
		s.Invocation.Flags = append(s.Invocation.Flags, "--user=root", "--password-file="+passwordFile)
	},
	"restarting": func(s *scene) { s.Seen.Disk.Running = true },
	"hangs":      func(s *scene) { s.cluster.Members[0].Health = joiner.Health{Stalled: joiner.Duration(time.Second)} },
	"stuck":      func(s *scene) { s.cluster.Members[0].Health.Following = false },
	"n3-stuck":   func(s *scene) { s.cluster.Members[2].Health.Following = false },
	"differs": func(s *scene) {
		s.Seen.Divergence = joiner.Divergence{Agreeing: []joiner.ID{2, 3}, Differing: []joiner.ID{1}}
	},
	"n3-differs": func(s *scene) {
		s.Seen.Divergence = joiner.Divergence{Agreeing: []joiner.ID{1, 2}, Differing: []joiner.ID{3}}
	},
	"etcd-3.4.23": func(s *scene) { s.setVersion("3.4.23") },
	"single": func(s *scene) {
		s.cluster.Members, s.Seen.Disk.Members, s.listed = s.cluster.Members[:1], s.Seen.Disk.Members[:1], s.listed[:1]
	},
	"added": func(s *scene) {
		s.cluster.Members = append(s.cluster.Members, joiner.Member{ID: 4, PeerURLs: memberOf(4).PeerURLs})
	},
	"expired": func(s *scene) {
		s.Certificates = []host.Certificate{{File: "/etc/etcd/etcd.pem", Expires: s.Now.Add(-time.Hour)}}
	},
	"expected-elsewhere": func(s *scene) {
		s.other = &joiner.Cluster{ID: 0xb, Members: []joiner.Member{{ID: 9, PeerURLs: s.ownURLs}, memberOf(2), memberOf(3)}}
	},
	"unrelated-cluster": func(s *scene) { s.other = &joiner.Cluster{ID: 0xb, Members: []joiner.Member{memberOf(7)}} },
}

func sceneOf(t *testing.T, words ...string) *scene {
	t.Helper()
	s := newScene()
	for _, word := range words {
		change, isKnown := changes[word]
		if !isKnown {
			t.Fatalf("there is no change %q", word)
		}
		change(s)
	}

	if s.hasQuorum {
		s.Seen.Clusters = []joiner.Cluster{s.cluster}
	}
	if s.other != nil {
		s.Seen.Clusters = append(s.Seen.Clusters, *s.other)
	}

	s.Status, _ = joiner.StatusOf(s.Policy, s.Seen)
	s.Status.Divergence = s.Seen.Divergence
	if !s.hasQuorum {
		s.Status = joiner.Status{Cluster: s.cluster, Voters: len(s.cluster.Members), Self: 1}
	}
	return s
}

// steps returns those of all troubles, between the two that package risk adds.
func (s *scene) steps() []advice.Advice {
	troubles := s.Troubles(s.Facts)
	if len(troubles) == 0 {
		return s.Offer()
	}

	steps := []advice.Advice{s.Install}
	for _, trouble := range troubles {
		steps = append(steps, trouble.Steps...)
	}
	return s.Invocation.CompleteAll(append(steps, OfferAfterwards))
}

func (s *scene) screen() string {
	return screen.Terminal{Width: 80}.Render(screen.DrawFunc(func(p *screen.Page) {
		for _, trouble := range s.Troubles(s.Facts) {
			p.Verdict(screen.Plain, trouble.Form)
		}
		p.Form(screen.Plain, advice.Form{Steps: s.steps(), Notes: s.Notes()})
	}))
}

func TestScreens(t *testing.T) {
	datadriven.RunTest(t, "testdata/screens.txt", func(t *testing.T, d *datadriven.TestData) string {
		s := sceneOf(t, strings.Fields(d.Input)...)
		drawn := s.screen()
		if lines := strings.Count(drawn, "\n"); lines > 24 {
			t.Errorf("the screen has %d lines, want at most 24", lines)
		}
		return drawn
	})
}

func TestWipedEtcdThatSystemdRestarts(t *testing.T) {
	s := sceneOf(t, "wiped")
	want := s.screen()

	s = sceneOf(t, "wiped", "restarting")
	if got := s.screen(); got != want {
		t.Errorf("the diagnosis while etcd runs = %q, want %q", got, want)
	}
}

// A start without data is only safe after repair, and nothing here knows whether another host has its data.
func TestNoStartWithoutData(t *testing.T) {
	for _, own := range []string{"disabled", "stopped", "wiped", "damaged", "removed"} {
		for _, others := range [][]string{nil, {"n3-down"}, {"n2-down", "n3-down", "no-quorum"}, {"added"}} {
			s := sceneOf(t, append(slices.Clone(others), own)...)
			for _, step := range advice.Join(" ", s.steps()...) {
				starts := strings.Contains(step.Command, "systemctl start") || strings.Contains(step.Command, "enable --now")
				isChecked := s.Seen.Disk.State == joiner.DiskData || strings.Contains(step.Command, "repair")
				if starts && (step.On != advice.ThisHost || !isChecked) {
					t.Errorf("%s, %s: the step %q starts etcd on %q, want no unchecked start", own, others, step.Command, step.On)
				}
			}
		}
	}
}

func TestRoomComesBeforeTheRepair(t *testing.T) {
	for _, own := range []string{"wiped", "damaged", "removed"} {
		s := sceneOf(t, own)
		s.Seen.Disk.Short = "2 MB are free"
		if before, _, repairs := strings.Cut(s.screen(), "elastic-etcd repair"); !repairs || !strings.Contains(before, "2 MB are free") {
			t.Errorf("%s: want room before the repair, got:\n%s", own, s.screen())
		}
	}
}

func TestConfigurationFitsTheCluster(t *testing.T) {
	const three = "http://10.0.0.1:2379 http://10.0.0.2:2379 http://10.0.0.3:2379"
	for _, c := range []struct {
		scene, endpoints string
		size             int
	}{
		{"wiped", three, 3},
		{"removed", three, 3}, // the cluster lists only two
		{"added", three + " http://10.0.0.4:2379", 4},
		{"n2-down n3-down no-quorum", three, 3},
	} {
		s := sceneOf(t, strings.Fields(c.scene)...)
		s.Options.Sources.InitialCluster = "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380"
		if got := strings.Join(s.endpoints(s.Facts, &etcdunit.Start{}), " "); got != c.endpoints {
			t.Errorf("%s: the endpoints are %s, want %s", c.scene, got, c.endpoints)
		}
		if got := s.size(s.Facts); got != c.size {
			t.Errorf("%s: the size is %d, want %d", c.scene, got, c.size)
		}
	}
}

func TestRemovedFirstMemberHasRoom(t *testing.T) {
	s := sceneOf(t, "removed")
	s.listed, s.Seen.Disk.Members = []string{"n1"}, s.cluster.Members
	if got := s.size(s.Facts); got != 3 {
		t.Errorf("beside two members, the size is %d, want 3", got)
	}

	s.Status.Cluster.Members = []joiner.Member{memberOf(2), memberOf(3), memberOf(4)}
	if got := s.size(s.Facts); got != 3 {
		t.Errorf("after another host has replaced it, the size is %d, want 3", got)
	}
}

func TestLostListCanBeTyped(t *testing.T) {
	lost := []joiner.Member{{ID: 1, Name: "n1"}, {ID: 2, Name: "a\nb"}, {ID: 3, Name: "a,b"}, {ID: 4}}
	if got, want := lostList(lost), "n1,2,3,4"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
