package render

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func TestStatusText(t *testing.T) {
	const want = `cluster c1, version 3.6, leader 1, term 7

  MEMBER  NAME                ROLE               HEALTH                                                  ETCD     DB (IN USE)        PEER URLS
  1       "n1" (this host)    leader             answers, caught up                                      3.6.11   25.3 MB (10.1 MB)  http://10.0.0.1:2380
  2       "n2\x1b[31m\u009b"  voter              NOSPACE, not answering, log stalled, 40 entries behind  unknown  unknown            http://10.0.0.2:2380
  3       ""                  unstarted learner  never started                                           unknown  unknown            http://10.0.0.3:2380

the etcd that these members run has 4 known defects: see elastic-etcd status --defects
the data directory of this host is empty
a database has reached its quota, and the cluster rejects writes: run elastic-etcd maintain --nospace to discard old revisions, or raise the quota: elastic-etcd config set quota-backend-bytes=1GB
1 of 2 voters healthy: fewer than the quorum of 2; ALARM: NOSPACE
`
	for range 3 {
		var b strings.Builder
		if err := StatusText(&b, statusOf(nil), noon); err != nil || b.String() != want {
			t.Fatalf("got %v\n%s\nwant\n%s", err, b.String(), want)
		}
	}
}

func TestStatusWithDefects(t *testing.T) {
	const want = `
etcd defect update-forgets-learner (etcd#21694) on "n1" (3.6.11), during update: after an update of its peer URLs, a learner is listed as a voter but does not vote, and can never be promoted
  what to do: remove the learner and add it again
`
	var b strings.Builder
	if err := (StatusPage{Defects: true}).Write(&b, statusOf(nil), noon); err != nil || !strings.Contains(b.String(), want) || strings.Contains(b.String(), "--defects") || !strings.Contains(b.String(), "run: elastic-etcd upgrade --to=3.6\n") {
		t.Errorf("got %v\n%s\nwant\n%s", err, b.String(), want)
	}
}

// elastic-etcd upgrade refuses etcd 3.3, so the page must not offer it.
func TestStatusAdvisesAMoveFrom33(t *testing.T) {
	c := threeHosts()
	statusScenes["etcd-3.3"](&c, nil)
	var b strings.Builder
	if err := (StatusPage{Defects: true}).Write(&b, joiner.Status{Cluster: c}, noon); err != nil {
		t.Fatal(err)
	}
	if got := b.String(); !strings.Contains(got, "etcd 3.3 gets no more fixes") || strings.Contains(got, "upgrade --to") {
		t.Errorf("want the warning about etcd 3.3, and no upgrade command, got:\n%s", got)
	}
}

func TestStatusTextWithoutQuorum(t *testing.T) {
	s := statusOf(func(c *joiner.Cluster, o *joiner.Observation) {
		o.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: 2}
		o.Views = []joiner.View{{From: "http://10.0.0.1:2379", ClusterID: c.ID, Members: c.Members[:2]}}
		c.ID = 0
	})

	const want = `cluster c1, according to http://10.0.0.1:2379 alone

  MEMBER  NAME                            ROLE   HEALTH                  ETCD     DB (IN USE)        PEER URLS
  1       "n1"                            voter  answers                 3.6.11   25.3 MB (10.1 MB)  http://10.0.0.1:2380
  2       "n2\x1b[31m\u009b" (this host)  voter  NOSPACE, not answering  unknown  unknown            http://10.0.0.2:2380

the etcd that these members run has 4 known defects: see elastic-etcd status --defects
the data directory of this host belongs to member 2
NO QUORUM: 1 of 2 voters answer this host, and 2 must agree
`
	var b strings.Builder
	if err := StatusText(&b, s, noon); err != nil || b.String() != want {
		t.Fatalf("got %v\n%s\nwant\n%s", err, b.String(), want)
	}
}

// TestStatusLines checks the lines below the table.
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
		{"a downgrade", func(c *joiner.Cluster, _ *joiner.Observation) { c.Downgrading = true }, "version 3.6 (a downgrade is enabled), leader"},
		{"unread data", func(_ *joiner.Cluster, o *joiner.Observation) { o.Disk.Unread = "denied: run this command with sudo" }, "\nthe data directory of this host was not read: denied: run this command with sudo\n"},
		{"who joins", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToJoin, Left: 90 * second}), "\n\"n9\" is changing the membership (join), for 1m30s at most\n"},
		{"who replaces", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToJoin, Replaces: 2, Left: 90 * second}), "\n\"n9\" is changing the membership (join, replacing member 2), for 1m30s at most\n"},
		{"who died over it", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.PendingJoin = &joiner.Lock{Name: "n9\x07", PeerURLs: []string{"http://10.0.0.9:2380"}, Purpose: joiner.ToJoin, Size: 4, Of: []joiner.ID{1, 2, 3, 9}}
		}, "\nthe join of \"n9\\a\" is not complete: the next host that joins completes it\n"},
		{"who left places free", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.PendingJoin = &joiner.Lock{Name: "n9\x07", PeerURLs: c.Members[0].PeerURLs, Purpose: joiner.ToJoin, Size: 4, Of: []joiner.ID{2, 3, 8, 9}}
		}, "\nthe cluster is below its target size of 4, recorded when \"n9\\a\" joined: new hosts can join without --cluster-size\n"},
		{"who reboots", intent(joiner.Lock{Name: "n9", Purpose: joiner.ToStop, Left: 90 * second}), "\n\"n9\" is allowed to stop its etcd, for example to reboot, and other hosts must wait for 1m30s\n"},
		{"a learner that is left over", func(c *joiner.Cluster, _ *joiner.Observation) {
			c.Members[0].Learner, c.PendingJoin = true, &joiner.Lock{Name: "n1", Purpose: joiner.ToJoin, Of: []joiner.ID{1}}
		},
			"\n\"n1\" is a learner and has caught up: to make it a voter, run elastic-etcd promote on its host\n"},
		{"an unreadable intent", intent(joiner.Lock{Unclear: "timed out"}), "\ncannot determine whether a host is changing the membership: timed out\n"},
		{"no intents", func(c *joiner.Cluster, _ *joiner.Observation) { c.NoLock = "denied\x07" }, "coordinate membership changes: denied\\a\n"},
		{"our data", data(joiner.Disk{ClusterID: 0xc1, MemberID: 1}), "\nthe data directory of this host belongs to member 1\n"},
		{"removed", data(joiner.Disk{ClusterID: 0xc1, MemberID: 9}), "a former member of this cluster\n"},
		{"foreign", data(joiner.Disk{ClusterID: 0xc2, MemberID: 1}), "\nthe data directory of this host belongs to ANOTHER cluster"},
		{"damaged", func(_ *joiner.Cluster, o *joiner.Observation) { o.Disk.State = joiner.DiskDamaged }, "\nthe data directory of this host is damaged\n"},
	} {
		var b strings.Builder
		if err := StatusText(&b, statusOf(c.change), noon); err != nil || !strings.Contains(b.String(), c.want) {
			t.Errorf("%s: got %v\n%s\nwant\n%s", c.name, err, b.String(), c.want)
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

	var b strings.Builder
	if err := StatusText(&b, s, noon); err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		"PEER URLS             CERTIFICATE\n", "http://10.0.0.1:2380  12 days left\n", "http://10.0.0.2:2380  unknown\n",
		"\nthe peer certificate of this host: 1 day left\n",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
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
		size, inUse int64
		want        string
	}{
		{0, 0, "unknown"},
		{20_480, 0, "20.5 kB"},
		{999_949, 4_000, "999.9 kB (4.0 kB)"},
		{1_000_000, 20_480, "1.0 MB (20.5 kB)"},
		{2_147_483_648, 25_300_000, "2.1 GB (25.3 MB)"},
		{9_000_000_000_000, 1, "9000.0 GB (0.0 kB)"},
	} {
		if got := dbSizeText(joiner.Details{DBSize: c.size, DBInUse: c.inUse}); got != c.want {
			t.Errorf("%d, %d: got %q, want %q", c.size, c.inUse, got, c.want)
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
