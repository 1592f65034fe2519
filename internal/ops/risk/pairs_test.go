package risk

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// scene is what n1 sees of a cluster of five, which keeps its quorum with two members down.
type scene struct {
	*Facts
	lacksQuorum bool
}

func newScene(isAdopted bool) *scene {
	f := healthy(5)
	for i := range f.Status.Cluster.Members {
		m := &f.Status.Cluster.Members[i]
		m.Health.Reached = m.ClientURLs[0]
	}

	f.Status.Cluster.ID, f.Status.Cluster.Leader, f.Status.Cluster.Named = 0xa, 4, true
	f.Policy = joiner.Policy{Name: "n1", PeerURLs: member(f, 1).PeerURLs, DataDir: "/var/lib/etcd", Unit: f.Unit, Announces: true}
	f.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 0xa, MemberID: 1, Running: true, Members: slices.Clone(f.Status.Cluster.Members)}
	if !isAdopted {
		f.Unadopted, f.HasSecret = &firstaid.Host{Unit: f.Unit}, false
	}
	return &scene{Facts: f}
}

func (s *scene) stop(ids ...int) {
	for _, id := range ids {
		failBoth(s.Facts, refuses, id)
		member(s.Facts, id).Health = joiner.Health{Refused: true, Stalled: joiner.Duration(time.Second)}
		s.Disk.Running = s.Disk.Running && id != 1
	}
}

// find derives the status and its error from the observation, as package diagnosis does.
func (s *scene) find() Findings {
	f := *s.Facts
	c := f.Status.Cluster
	f.Seen.Disk, f.Seen.Failures = f.Disk, f.Failures
	if s.lacksQuorum {
		c.Leader, c.Members = 0, slices.Clone(c.Members)
		for i := range c.Members {
			c.Members[i].Health.QuorumConfirmed, c.Members[i].Health.Following = false, false
		}
		f.Seen.Views = []joiner.View{{From: c.Members[1].ClientURLs[0], ClusterID: c.ID, Named: true, Members: c.Members}}
	} else {
		f.Seen.Clusters = []joiner.Cluster{c}
	}

	f.Status, _ = joiner.StatusOf(f.Policy, f.Seen)
	f.Status.Divergence = s.Status.Divergence
	f.NoStatus, _ = errors.AsType[*exit.Error](host.RequireQuorum(f.Policy, f.Seen, f.Status))
	return Find(f)
}

// trouble is one half of a pair.
type trouble struct {
	name   string
	change func(*scene)
	// says has words of which the trouble's finding has one in its brief text.
	says []string
	// step has words of which the trouble's first step has one.
	step []string
	// blockedBy names the troubles that must be removed before that step can work.
	blockedBy []string
	// excludes names the troubles beside which it cannot exist, or cannot be observed.
	excludes []string
	// causedBy names the troubles whose finding includes it.
	causedBy      []string
	needsAdoption bool
}

const (
	memberDown    = "member down"
	ownStopped    = "etcd stopped"
	wipedDisk     = "wiped disk"
	lostQuorum    = "no quorum"
	fullDatabase  = "full database"
	differingData = "differing data"
	expiredCert   = "expired certificate"
	wrongCert     = "wrong peer certificate"
	twoClusters   = "separate clusters"
	openJob       = "unfinished restore"
	openRollout   = "unfinished restart"
	wrongSetting  = "wrong setting"
	noBackups     = "stopped backups"
)

// anyMemberOut has the troubles after which not all members serve clients.
var anyMemberOut = []string{memberDown, ownStopped, wipedDisk, lostQuorum, expiredCert, wrongCert, openJob, wrongSetting}

var troubles = []trouble{
	{
		name: memberDown, change: func(s *scene) { s.stop(5) },
		says: []string{"n5"}, causedBy: []string{lostQuorum},
	},
	{
		name: ownStopped, change: func(s *scene) { s.stop(1) },
		says: []string{"n1 (this host)", "host's etcd is stopped"}, step: []string{"systemctl start"},
		blockedBy: []string{openJob, wrongSetting}, causedBy: []string{wipedDisk, openJob, wrongSetting},
	},
	{
		name: wipedDisk, change: func(s *scene) { s.stop(1); s.Disk = joiner.Disk{State: joiner.DiskFresh} },
		says: []string{"no data", "lost its data"}, step: []string{"systemctl start", "repair"},
		blockedBy: []string{lostQuorum, openJob, wrongSetting}, causedBy: []string{openJob},
	},
	{
		name: lostQuorum, change: func(s *scene) { s.stop(3, 4, 5); s.lacksQuorum = true },
		says: []string{"o quorum"}, causedBy: []string{openJob},
		excludes: []string{fullDatabase, differingData, twoClusters, openRollout, noBackups}, // only a quorum shows them
	},
	{
		name: fullDatabase, change: func(s *scene) { member(s.Facts, 4).Alarms = []string{joiner.AlarmNoSpace} },
		says: []string{"database is full"}, step: []string{"maintain --nospace"}, blockedBy: anyMemberOut,
	},
	{
		name: differingData,
		change: func(s *scene) {
			s.Status.Divergence = joiner.Divergence{Agreeing: []joiner.ID{2, 4, 5}, Differing: []joiner.ID{3}}
		},
		says: []string{"data of n3 differs"}, step: []string{"repair"}, blockedBy: anyMemberOut, causedBy: []string{twoClusters},
	},
	{
		name: expiredCert, change: func(s *scene) { failBoth(s.Facts, expired, 2) },
		says: []string{"certificate of n2 has expired", "n2 fails, because a certificate has expired"},
	},
	{
		name: wrongCert,
		change: func(s *scene) {
			s.PeerFaults = []joiner.Fault{{What: "/etc/etcd/peer.pem", Wrong: "lacks the usage clientAuth"}}
			member(s.Facts, 1).Health.Following, member(s.Facts, 1).Health.QuorumConfirmed = false, false
			member(s.Facts, 1).Health.Stalled = joiner.Duration(time.Second)
		},
		says:     []string{"cannot accept this host's certificate"},
		excludes: []string{ownStopped, wipedDisk, openJob, wrongSetting}, // only a running etcd is rejected
	},
	{
		name: twoClusters,
		change: func(s *scene) {
			s.Disk.Gone = []joiner.ID{9}
			s.Seen.Views = []joiner.View{{From: "https://10.0.0.9:2379", ClusterID: 0xa, Claims: true, Members: []joiner.Member{{ID: 9}}}}
		},
		says: []string{"More than one cluster"}, excludes: []string{ownStopped, wipedDisk, openJob, wrongSetting},
	},
	{
		name: openJob, change: func(s *scene) { s.stop(1); s.Job = statedir.Job{Args: []string{"restore", "--yes"}} },
		says: []string{"restore has not finished"},
	},
	{
		name: openRollout, change: func(s *scene) { s.Interrupted = rollout.Task{Verb: rollout.Restart} },
		says: []string{"restart --all has not finished"}, step: []string{"restart --all"},
		blockedBy: append([]string{fullDatabase}, anyMemberOut...), needsAdoption: true,
	},
	{
		name: wrongSetting,
		change: func(s *scene) {
			s.stop(1)
			if s.Unadopted != nil {
				s.Unadopted.LastError = "flag provided but not defined: -typo"
			} else {
				s.Faults.Mistakes = []Mistake{{Place: "/etc/default/etcd:3", Text: advice.Text("there is no such setting")}}
			}
		},
		says: []string{"A setting of this host is wrong", "-typo"},
	},
	{
		name: noBackups,
		change: func(s *scene) {
			s.Backup = snapcatalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]snapcatalog.BackupReport{}}
			for _, m := range s.Status.Cluster.Members {
				s.Backup.Hosts[m.ID] = snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, Error: "HTTP 403"}
			}
		},
		says: []string{"backups"}, step: []string{"bucket"}, needsAdoption: true,
	},
}

func containsAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

func TestPairsOfTroubles(t *testing.T) {
	for _, isAdopted := range []bool{true, false} {
		for i, a := range troubles {
			for _, b := range troubles[i:] { // beside itself, a trouble is alone
				isExcluded := slices.Contains(a.excludes, b.name) || slices.Contains(b.excludes, a.name)
				// An unadopted host knows a wrong setting only from etcd's last error, which a wiped disk causes too.
				needsAdoption := a.needsAdoption || b.needsAdoption || (a.name == wipedDisk && b.name == wrongSetting)
				if isExcluded || (needsAdoption && !isAdopted) {
					continue
				}

				t.Run(fmt.Sprintf("adopted=%t/%s+%s", isAdopted, a.name, b.name), func(t *testing.T) {
					s := newScene(isAdopted)
					a.change(s)
					b.change(s)
					shown := s.find().Urgent()
					for _, r := range shown {
						t.Logf("%s: %s\n\t%s", r.Code, r.Brief(), r.Remedy)
					}

					checkBeside(t, shown, a, b)
					if a.name != b.name {
						checkBeside(t, shown, b, a)
					}
				})
			}
		}
	}
}

// checkBeside checks what the findings say of one trouble of a pair.
func checkBeside(t *testing.T, shown Findings, one, other trouble) {
	t.Helper()
	i := slices.IndexFunc(shown, func(r Risk) bool { return containsAny(r.Brief(), one.says) })
	if i < 0 && !slices.Contains(one.causedBy, other.name) {
		t.Fatalf("%s is not named", one.name)
	}

	// A page has the troubles first, and JSON has the findings in their order.
	for _, list := range []Findings{shown, shown.Troubles()} {
		if len(list) == 0 {
			t.Fatal("no finding has a verdict")
		}

		first := list[0]
		if one.name == twoClusters && first.Code != SeparateClusters {
			t.Errorf("%s comes first, but its steps may connect the clusters", first.Code)
		}

		isOwnStep := containsAny(first.Brief(), one.says) && containsAny(first.Remedy[0].String(), one.step)
		isForBoth := containsAny(first.Brief(), other.says)
		if isOwnStep && !isForBoth && slices.Contains(one.blockedBy, other.name) {
			t.Errorf("the first step is %q, which %s blocks", first.Remedy[0], other.name)
		}
	}
}

func TestHealthyScene(t *testing.T) {
	for _, isAdopted := range []bool{true, false} {
		if got := newScene(isAdopted).find().Urgent(); len(got) > 0 {
			t.Errorf("adopted=%t: the findings are %v, want none", isAdopted, got)
		}
	}
}
