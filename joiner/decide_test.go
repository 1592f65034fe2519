package joiner

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The same decision comes out of an observation that went through JSON, as
// plan --observation reads it.
func TestObservationSurvivesJSON(t *testing.T) {
	for _, c := range allCases(t) {
		want, text := c.shown(), printed(t, c.obs)
		c.obs = Observation{}
		if err := json.Unmarshal(text, &c.obs); err != nil {
			t.Fatal(err)
		}
		if got := c.shown(); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, want)
		}
	}
}

func TestEmitted(t *testing.T) {
	for _, c := range []struct {
		name    string
		policy  Policy
		obs     Observation
		cluster string
		token   string
	}{
		{"founding lists the founders in the order of registration", host(1),
			beforeBootstrap(1, "unspent", founder(2), founder(1), founder(3)),
			"n2=http://10.0.0.2:2380,n1=http://10.0.0.1:2380,n3=http://10.0.0.3:2380", token},
		{"joining lists all members, also dead, unstarted and learners, each with a unique name", host(4),
			observed(cluster("healthy dead", alsoMember(
				Member{ID: 0x33, Name: "n4", PeerURLs: []string{hostURL(3)}, ClientURLs: []string{"x"}, Health: member(3, "dead").Health},
				member(4, "added"),
				Member{ID: 0x55, PeerURLs: []string{"http://10.0.0.5:2381", "http://10.0.0.5:2380"}},
				Member{ID: 0x66, Name: "a,b=c $x", PeerURLs: []string{"http://10.0.0.6:2380"}, ClientURLs: []string{"x"}, Learner: true}))),
			"member-33=http://10.0.0.3:2380,member-55=http://10.0.0.5:2380,member-55=http://10.0.0.5:2381,member-66=http://10.0.0.6:2380,n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n4=http://10.0.0.4:2380", ""},
		{"resuming lists no members", host(1), hasData(1, cluster("healthy healthy healthy")), "", ""},
	} {
		config := decideClaimed(c.policy, c.obs).Config
		if config == nil {
			t.Errorf("%s: nothing is emitted", c.name)
			continue
		}
		if got := initialCluster(config.InitialCluster); got != c.cluster {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.cluster)
		}
		if config.InitialClusterToken != c.token {
			t.Errorf("%s: token %q, want %q", c.name, config.InitialClusterToken, c.token)
		}
	}
}

func TestAddressesAsked(t *testing.T) {
	for n, want := range map[int]string{0: "no address of a member is known", 1: "at 1 address", 2: "at 2 addresses"} {
		if p := waitForQuorum(Observation{Contacts: n}); !strings.HasSuffix(p.Text, want) {
			t.Errorf("%d addresses: %q, want %q", n, p.Text, want)
		}
	}
}

// removal is a command that removes a member.
var removal = regexp.MustCompile(`(?:member remove|elastic-etcd evict) ([0-9a-f]+)`)

// TestRemovalsOffered: a message suggests a command to remove a member only if the evidence shows that this member is
// dead.
func TestRemovalsOffered(t *testing.T) {
	offered := 0
	for _, c := range allCases(t) {
		for _, plan := range c.plans() {
			for _, command := range removal.FindAllStringSubmatch(plan.Text+plan.Hint, -1) {
				offered++
				id, _ := ParseID(command[1])
				for _, list := range c.obs.Clusters {
					if m, found := list.member(id); found && (m.Health.Unreachable < window || m.Health.Stalled < window) {
						t.Errorf("%s: %s is offered for removal: %+v", c.name, m.Name, m.Health)
					}
				}
			}
		}
	}

	if offered == 0 {
		t.Error("no case offers a removal")
	}
}

// TestNameArchives: a plan that needs an operator names the archived data, and its text
// is otherwise unchanged.
func TestNameArchives(t *testing.T) {
	met := map[Reason]bool{}
	for _, c := range startCases(t) {
		before := Decide(c.policy, c.obs)
		c.obs.Disk.Archives = []string{"/data/member.removed-20260101T000000Z"}
		one := Decide(c.policy, c.obs)
		c.obs.Disk.Archives = append(c.obs.Disk.Archives, "/wal.removed-20260101T000000Z")
		two := Decide(c.policy, c.obs)
		met[before.Reason] = true
		wantOne, wantTwo := before.Text, before.Text
		if slices.Contains(reasonsMentioningArchives, before.Reason) {
			wantOne += `; an archive of this host's data is in "/data/member.removed-20260101T000000Z"`
			wantTwo += `; archives of this host's data are in "/data/member.removed-20260101T000000Z", "/wal.removed-20260101T000000Z"`
		}
		if one.Text != wantOne || two.Text != wantTwo {
			t.Errorf("%s: got\n%s\n%s\nwant\n%s\n%s", c.name, one.Text, two.Text, wantOne, wantTwo)
		}
	}

	for _, r := range reasonsMentioningArchives {
		if !met[r] {
			t.Errorf("no case reaches %s", r)
		}
	}
}

// TestArchivesQuoted: a path cannot break a line of the log.
func TestArchivesQuoted(t *testing.T) {
	d := Disk{Archives: []string{"/a\nb"}}
	if got := d.archivesText(); strings.Contains(got, "\n") {
		t.Errorf("got %q", got)
	}
}

// other turns the cluster into one that does not belong to the token.
func other(c *Cluster) { c.ID = 7 }

func named(c *Cluster) { c.Named = true }

// Without a configured size, Settle uses the size of the cluster to join. It leaves the size open while the discovery
// service may still report one.
func TestSettle(t *testing.T) {
	saying := func(d Discovery, cs ...Cluster) Observation {
		return with(observed(cs...), func(o *Observation) { o.Discovery = d })
	}

	gone := Discovery{Kind: "v2", Token: token, Missing: true}
	for name, c := range map[string]struct {
		o    Observation
		size int
	}{
		"endpoints only":          {saying(Discovery{}, cluster("healthy healthy", named)), 2},
		"two clusters":            {saying(Discovery{}, cluster("healthy healthy", named), cluster("healthy", other, named)), SizeOfDiscovery},
		"the service is down":     {saying(Discovery{Kind: "v2", Error: "refused"}, cluster("healthy healthy", named)), SizeOfDiscovery},
		"there is no such token":  {saying(gone, cluster("healthy healthy", named)), 2},
		"another cluster alone":   {saying(gone, cluster("healthy healthy", other)), SizeOfDiscovery},
		"another cluster besides": {saying(gone, cluster("healthy healthy healthy", other), cluster("healthy healthy", named)), 2},
	} {
		if got := host(4).Settle(c.o).Size; got != c.size {
			t.Errorf("%s: size %d, want %d", name, got, c.size)
		}
	}
}

// TestPackagedWithoutURL replays a file whose policy has no peer URL. A host always has one.
func TestPackagedWithoutURL(t *testing.T) {
	o := Observation{
		Disk:      Disk{State: DiskData, MemberID: 1, ClusterID: 2, Members: []Member{{ID: 1, Name: "default", PeerURLs: []string{"http://localhost:2380"}}}},
		Discovery: Discovery{Kind: KindV2, Token: "t", Size: 3},
	}
	if plan := Decide(Policy{Name: "n1", Defaulted: true}, o); plan.Reason != DataPackaged {
		t.Errorf("got %+v", plan)
	}
}

// A run remembers the ID of the member to evict. A single decision finds the member by its name.
func TestEvictByName(t *testing.T) {
	p := host(4, func(p *Policy) { p.Evicts = "n3" })
	if plan := DecideEvict(p, observed(cluster("healthy healthy healthy"))); plan.Reason != EvictAlive {
		t.Errorf("got %s, want %s", plan.Reason, EvictAlive)
	}
}

// TestNoTextHasTheToken: messages, which every local user may read, contain only the
// beginning of a token. etcd gets the whole token.
func TestNoTextHasTheToken(t *testing.T) {
	word := token[strings.LastIndex(token, "/")+1:]
	shown := 0
	for _, c := range startCases(t) {
		for _, plan := range Predict(c.policy, c.obs) {
			texts := strings.Join(append([]string{plan.Text, plan.Hint}, Warnings(c.policy, c.obs)...), "\n")
			if strings.Contains(texts, word) {
				t.Errorf("%s: %s", c.name, texts)
			}
			shown += strings.Count(texts, word[:8]+"...")
			registers := plan.Config != nil && plan.Config.InitialClusterState == StateNew && !c.obs.Discovery.Listed()
			if registers && !strings.HasSuffix(plan.Config.InitialClusterToken, c.obs.Discovery.Token) {
				t.Errorf("%s: etcd is given %q", c.name, plan.Config.InitialClusterToken)
			}
		}
	}

	if shown == 0 {
		t.Error("no text shows the token at all")
	}
}
