package render

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func TestStatusWithDefects(t *testing.T) {
	got := screen.Pipe.Render(StatusPage{Status: statusOf(nil), Defects: true, Now: noon})
	for _, want := range []string{"update-forgets-learner (etcd#21694)\n", "remove the learner and add it again\n", "elastic-etcd upgrade --to=3.6\n"} {
		if !strings.Contains(got, want) || strings.Contains(got, "--defects") {
			t.Errorf("want %q, and no mention of --defects, in\n%s", want, got)
		}
	}
}

// elastic-etcd upgrade refuses etcd 3.3, so the page must not offer it.
func TestStatusAdvisesAMoveFrom33(t *testing.T) {
	c := threeHosts()
	c.Version = joiner.Version{Major: 3, Minor: 3}
	for i := range c.Members {
		c.Members[i].Version, c.Members[i].Details.Version = c.Version, "3.3.25"
	}

	got := screen.Pipe.Render(StatusPage{Status: joiner.Status{Cluster: c}, Defects: true, Now: noon})
	if !strings.Contains(got, "move to a new cluster") || strings.Contains(got, "upgrade --to") {
		t.Errorf("want the advice to move, and no upgrade command, got:\n%s", got)
	}
}

// TestStatusLines checks the lines around the table.
func TestStatusLines(t *testing.T) {
	intent := func(i joiner.Lock) func(*joiner.Cluster, *joiner.Observation) {
		return func(c *joiner.Cluster, _ *joiner.Observation) { c.Lock = &i }
	}

	data := func(d joiner.Disk) func(*joiner.Cluster, *joiner.Observation) {
		d.State = joiner.DiskData
		return func(_ *joiner.Cluster, o *joiner.Observation) { o.Disk = d }
	}

	for _, c := range []struct {
		name   string
		change func(*joiner.Cluster, *joiner.Observation)
		want   string
	}{
		{"three", voters(3, 3), "\n3 of 3 voters healthy: one may fail\n"},
		{"five", voters(5, 5), "\n5 of 5 voters healthy: 2 may fail\n"},
		{"two of three", voters(3, 2), "\n2 of 3 voters healthy: no fault tolerance left: if another voter fails, the cluster loses its quorum\n"},
		{"one", voters(1, 1), "\n1 of 1 voter healthy: no fault tolerance: a cluster of 1 never has any\n"},
		{"two", voters(2, 2), "\n2 of 2 voters healthy: no fault tolerance: a cluster of 2 never has any\n"},
		{"no proof", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.ProgressUnknown, c.Members[0].Health.QuorumConfirmed = "refused", true
		},
			"\n1 of 2 voters answer this host and have a quorum (the leader's progress is unknown: refused): fewer than the quorum of 2"},
		{"an unfinished recovery", func(c *joiner.Cluster, _ *joiner.Observation) { c.Alarms = []string{joiner.AlarmRecovery} }, "RECOVERY (writes are still blocked: run the same elastic-etcd recover command again)\n"},
		{"an upgrade", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.Version = joiner.Version{Major: 3, Minor: 5}
			c.Members[1].Version = c.Version
		}, "\nupgrade to 3.6: 1 of 3 members run it, and the cluster stays at 3.5 until all do\n"},
		{"a downgrade that goes on", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.Members[1].Version, c.Downgrading = joiner.Version{Major: 3, Minor: 7}, true
		}, "\ndowngrade to 3.6: 1 of 3 members run it\n"},
		{"a downgrade", func(c *joiner.Cluster, _ *joiner.Observation) { c.Downgrading = true }, "etcd 3.6.11 (a downgrade is enabled)\n"},
		{"unread data", func(_ *joiner.Cluster, o *joiner.Observation) { o.Disk.Unread = "denied: run this command with sudo" }, "\nthe data directory of this host was not read: denied: run this command with sudo\n"},
		{"who joins", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToJoin, Left: 90 * second}), "\nn9 is changing the membership (join), for 1m30s at most\n"},
		{"who replaces", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToJoin, Replaces: 2, Left: 90 * second}), "\nn9 is changing the membership (join, replacing member \"n2\\x1b[31m\\u009b\"), for 1m30s at most\n"},
		{"who died over it", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.PendingJoin = &joiner.Lock{Name: "n9\x07", PeerURLs: []string{"http://10.0.0.9:2380"}, Purpose: joiner.ToJoin, Size: 4, Of: []joiner.ID{1, 2, 3, 9}}
		}, "\nthe join of \"n9\\a\" is not complete: the next host that joins completes it\n"},
		{"who left places free", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.PendingJoin = &joiner.Lock{Name: "n9\x07", PeerURLs: c.Members[0].PeerURLs, Purpose: joiner.ToJoin, Size: 4, Of: []joiner.ID{2, 3, 8, 9}}
		}, "\nthe cluster is below its target size of 4, recorded when \"n9\\a\" joined: new hosts can join without --cluster-size\n"},
		{"who reboots", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToStop, Left: 90 * second}), "\nn9 is allowed to stop its etcd, for example to reboot, and no host may replace its member for 1m30s\n"},
		{"a learner that is left over", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.Members[0].Learner, c.PendingJoin = true, &joiner.Lock{Name: "n1", Purpose: joiner.ToJoin, Of: []joiner.ID{1}}
		},
			"\nn1 is a learner and has caught up: to make it a voter, run elastic-etcd promote on its host\n"},
		{"an unreadable intent", intent(joiner.Lock{Unclear: "timed out"}), "\ncannot determine whether a host is changing the membership: timed out\n"},
		{"no intents", func(c *joiner.Cluster, _ *joiner.Observation) { c.NoLock = "denied\x07" }, "coordinate membership changes: denied\\a\n"},
		{"our data", data(joiner.Disk{ClusterID: 0xc1, MemberID: 1}), "\nthe data directory of this host belongs to member 1\n"},
		{"removed", data(joiner.Disk{ClusterID: 0xc1, MemberID: 9}), "a former member of this cluster\n"},
		{"foreign", data(joiner.Disk{ClusterID: 0xc2, MemberID: 1}), "\nthe data directory of this host belongs to ANOTHER cluster"},
		{"damaged", func(_ *joiner.Cluster, o *joiner.Observation) { o.Disk.State = joiner.DiskDamaged }, "\nthe data directory of this host is damaged\n"},
	} {
		s := statusOf(c.change)
		got := "\n" + SummaryLine(s) + "\n" + strings.ReplaceAll(piped(s), "\nnote: ", "\n")
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}

func TestCondition(t *testing.T) {
	s := statusOf(nil)
	for _, c := range []struct {
		name   string
		change func(*joiner.Member)
		want   string
	}{
		{"healthy", func(*joiner.Member) {}, "answers, caught up"},
		{"gone", func(m *joiner.Member) { m.Health = joiner.Health{Refused: true, Stalled: second, Match: 99} }, "refuses connections, log stalled, 1 entry behind"},
		{"its address is another's", func(m *joiner.Member) { m.Health = joiner.Health{Other: "http://x:2380", Match: 99} }, "another member answers at its address http://x:2380, 1 entry behind"},
		{"it gets a snapshot", func(m *joiner.Member) { m.Health = joiner.Health{Reached: "x", Receiving: true} }, "answers, receiving a snapshot, 100 entries behind"},
		{"it catches up, or not", func(m *joiner.Member) { m.Health = joiner.Health{Reached: "x", Match: 60} }, "answers, 40 entries behind"},
		{"TLS", func(m *joiner.Member) { m.Health = joiner.Health{Unclear: "bad certificate", Following: true} }, "gives an unclear answer: bad certificate, caught up"},
		{"added", func(m *joiner.Member) { m.ClientURLs, m.Health = nil, joiner.Health{} }, "never started"},
		{"a founder that waits", func(m *joiner.Member) { m.ClientURLs, m.Health = nil, joiner.Health{Reached: "x"} }, "answers, never started"},
		{"a full disk queue", func(m *joiner.Member) { m.Details.Applied, m.Details.Committed = 1, 5001 }, "answers, caught up, 5000 committed entries not applied yet"},
		{"some on their way", func(m *joiner.Member) { m.Details.Applied, m.Details.Committed = 1, 900 }, "answers, caught up"},
	} {
		m := s.Cluster.Members[0]
		c.change(&m)
		if got := Condition(s, m); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// TestTLSFailureOfAMember: the screens give only the cause, and pipes the whole error.
func TestTLSFailureOfAMember(t *testing.T) {
	const whole = "GET https://10.0.0.2:2379/version: TLS failure: remote error: tls: bad certificate"
	m := joiner.Member{ID: 2, Name: "n2", Health: joiner.Health{Unclear: whole, TLSReason: "bad certificate"}}
	s := joiner.Status{Cluster: joiner.Cluster{Members: []joiner.Member{m}}}

	const want = "gives an unclear answer: TLS fails: bad certificate"
	for _, got := range []string{healthCell(s, m).Text, MemberLines(s.Cluster)[0]} {
		if !strings.Contains(got, want) {
			t.Errorf("the screen has %q, want %q in it", got, want)
		}
	}
	if got := Condition(s, m); !strings.Contains(got, whole) {
		t.Errorf("Condition() = %q, want %q in it", got, whole)
	}
}

// TestStatusCertificates: over TLS, status shows the number of days until each certificate expires.
func TestStatusCertificates(t *testing.T) {
	s := statusOf(func(c *joiner.Cluster, o *joiner.Observation) {
		c.Members[0].Details.CertificateEnds = noon.Add(12*day + time.Hour)
		o.Preflight.CertificateEnds = noon.Add(36 * time.Hour)
	})

	got := piped(s)
	for _, want := range []string{"  CERTIFICATE  ", "  12 days left  ", "1 day left on this host, 12 days left on n1\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}

	for left, want := range map[time.Duration]string{0: "EXPIRED", 1: "less than 1 day left", day: "1 day left"} {
		if got := Validity(noon.Add(left), noon); got != want {
			t.Errorf("%s: got %q, want %q", left, got, want)
		}
	}
}

func TestSizes(t *testing.T) {
	for _, c := range []struct {
		size, quota int64
		want        string
	}{
		{0, 0, ""},
		{20_480, 0, "20.5 kB"},
		{4_000, 999_949, "4.0 kB of 999.9 kB"},
		{20_480, 1_000_000, "20.5 kB of 1.0 MB"},
		{25_300_000, 2_147_483_648, "25.3 MB of 2.1 GB"},
		{1, 9_000_000_000_000, "0.0 kB of 9000.0 GB"},
	} {
		if got := databaseCell(joiner.Details{DBSize: c.size, DBQuota: c.quota}).Text; got != c.want {
			t.Errorf("%d, %d: got %q, want %q", c.size, c.quota, got, c.want)
		}
	}
}

// TestStatusJSON: the example that docs/reference/json.md links to is the real output.
func TestStatusJSON(t *testing.T) {
	s := statusOf(func(c *joiner.Cluster, o *joiner.Observation) {
		c.Lock = &joiner.Lock{Name: "n4", PeerURLs: []string{"http://10.0.0.4:2380"}, Purpose: joiner.ToJoin, Replaces: 2, Since: noon, Left: 90 * second, Lease: 5}
		c.Members[0].Details.CertificateEnds, o.Preflight.CertificateEnds = noon.Add(30*day), noon.Add(90*day)
	})

	var b strings.Builder
	if err := StatusJSON(&b, s, noon); err != nil {
		t.Fatal(err)
	}

	example, err := os.ReadFile("testdata/status.json")
	if err != nil {
		t.Fatal(err)
	}

	if string(example) != b.String() {
		t.Errorf("testdata/status.json differs from this: %s", b.String())
	}
}

// TestStatusJSONUnknown: null means unknown, and control characters are escaped.
func TestStatusJSONUnknown(t *testing.T) {
	s := statusOf(func(c *joiner.Cluster, _ *joiner.Observation) {
		c.API, c.ProgressUnknown, c.Leader, c.Term, c.Version = "v2", "refused", 0, 0, joiner.Version{}
		c.Members[0].Name = "a\u009bb\U000e0001c\x7f<>"
		c.Members[0].Details = joiner.Details{}
	})

	var b strings.Builder
	if err := StatusJSON(&b, s, noon); err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{`"leader": null`, `"term": null`, `"version": null`, `"intent": null`, `"lag": null`, `"following": null`, `"stalled": null`,
		`"unapplied": null`, `"db_size": null`, `"db_in_use": null`, `"alarms": null`, `"no_proof": "refused"`, `"name": "a\u009bb\udb40\udc01c\u007f<>"`} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%s is not in %s", want, b.String())
		}
	}

	var back struct{ Members []struct{ Name string } }
	if err := json.Unmarshal([]byte(b.String()), &back); err != nil || back.Members[0].Name != s.Cluster.Members[0].Name {
		t.Errorf("the name comes back as %q: %v", back.Members[0].Name, err)
	}
}

func TestVersionBeforeAllMembersHaveStarted(t *testing.T) {
	c := joiner.Cluster{Version: joiner.Version{Major: 3}, Members: []joiner.Member{{Details: joiner.Details{Version: "3.6.5"}}, {}}}
	if got := clusterVersion(c); got != "3.6.5" {
		t.Errorf("got %q", got)
	}
}
