package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/internal/hoststate"
	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/internal/vitals"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	now   = time.Date(2026, 12, 18, 9, 0, 0, 0, time.UTC)
	night = now.Add(-6 * time.Hour)
)

// healthy returns the facts of three members whose timers have run for a week.
func healthy() Facts {
	c := joiner.Cluster{ID: 0x109e75cdc22e5dd2, API: "v3", Leader: 1}
	for i, name := range []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"} {
		c.Members = append(c.Members, joiner.Member{ID: joiner.ID(i + 1), Name: name, ClientURLs: []string{"https://" + name + ":2379"},
			Health: joiner.Health{QuorumConfirmed: true, Following: true}})
	}
	return Facts{
		Since: now.Add(-24 * time.Hour), Now: now, Disk: joiner.Disk{ClusterID: c.ID, MemberID: 1, Members: c.Members},
		Host:    Host{HistoryDir: hoststate.DefaultHistoryDir, Root: true, Timer: true, Maintain: "elastic-etcd maintain --name=n1"},
		Past:    vitals.Recollection{Since: now.AddDate(0, 0, -7), Last: now.Add(-time.Minute)},
		Present: risk.Facts{Now: now, Status: joiner.Status{Cluster: c, Quorum: true, Self: 1, Voters: 3, Healthy: 3, Tolerance: 1}},
	}
}

func minuteOf(member joiner.ID, from time.Time) incident.Span {
	return incident.Span{Member: member, Name: "10.0.0." + member.String(), Period: incident.Period{From: from, To: from.Add(time.Minute)}}
}

// eventful adds a kill of the second member, and a defragmentation of the third.
func eventful() Facts {
	f, killed, defragmented := healthy(), minuteOf(2, night), minuteOf(3, night.Add(time.Hour))
	killed.End, killed.Started = &incident.End{Abrupt: true}, night.Add(19*time.Second)
	killed.Journal = []incident.Line{{Topic: incident.LoggedSignal, Time: night.Add(12 * time.Second), Text: "etcd.service: Main process exited, code=killed, status=9/KILL"}}
	defragmented.Defrag = joiner.Duration(2 * time.Second)
	f.Past.Spans = []incident.Span{killed, defragmented}
	return f
}

func printed(t *testing.T, write func(io.Writer, Report) error, r Report) string {
	t.Helper()
	var b strings.Builder
	if err := write(&b, r); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

func TestHealthy(t *testing.T) {
	r := New(healthy())
	const want = "Cluster 109e75cdc22e5dd2: 3 of 3 voters healthy.\nNo incident is known since 2026-12-17 09:00 UTC.\n\nNo risk was found.\n"
	if got := printed(t, WriteText, r); got != want || r.NeedsAction() {
		t.Errorf("needs action: %v\n%s", r.NeedsAction(), got)
	}
	if got := printed(t, WriteJSON, r); strings.Contains(got, "null") {
		t.Errorf("a list is null: %s", got)
	}
}

func TestNeedsAction(t *testing.T) {
	r := New(eventful())
	if len(r.Incidents) != 1 || len(r.Upkeep) != 1 || !r.NeedsAction() {
		t.Fatalf("want an incident, and upkeep: %+v", r)
	}
	r.Incidents = nil
	for urgency, want := range map[risk.Urgency]bool{risk.Advice: false, risk.Soon: true, risk.Now: true} {
		if r.Risks = []risk.Risk{{Urgency: urgency}}; r.NeedsAction() != want {
			t.Errorf("upkeep and a risk of urgency %s: want %v", urgency, want)
		}
	}
}

// TestManual: the manual shows what doctor prints, and has every key of its JSON.
func TestManual(t *testing.T) {
	r := New(eventful())
	page.Pasted(t, "docs/doctor.md", "# elastic-etcd doctor\n").Check(t, printed(t, WriteText, r))
	manual, err := os.ReadFile("../../docs/json.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "## `elastic-etcd doctor`")
	section, _, _ = strings.Cut(section, "\n## ")
	r.Risks = []risk.Risk{{}}
	for _, key := range regexp.MustCompile(`"(\w+)":`).FindAllStringSubmatch(printed(t, WriteJSON, r), -1) {
		wantIn(t, section, "`"+key[1]+"`")
	}
}

func TestJSON(t *testing.T) {
	r := New(eventful())
	r.Incidents = append(r.Incidents, Entry{Incident: incident.Incident{Cause: incident.Unknown, Peers: r.Members[:2]}})
	var got struct{ Incidents []json.RawMessage }
	if err := json.Unmarshal([]byte(printed(t, WriteJSON, r)), &got); err != nil {
		t.Fatal(err)
	}
	compact := func(i int) string { return strings.Join(strings.Fields(string(got.Incidents[i])), "") }
	wantIn(t, compact(0), `"time":"2026-12-18T03:00:12Z","exact":true`, `"member":"10.0.0.2","member_id":"2","peers":[],"cause":"killed"`, `"patroni":[]`)
	wantIn(t, compact(1), `"member":null,"member_id":null,"peers":["10.0.0.1","10.0.0.2"]`, `"lasted_seconds":null`, `"evidence":[]`)
}

func TestClocks(t *testing.T) {
	for ahead, want := range map[time.Duration]string{time.Second: "03:00:12", time.Hour: "02:00:12", -time.Minute: "03:01:12"} {
		f := eventful()
		f.Present.ClockAhead = map[joiner.ID]time.Duration{2: ahead}
		if got := New(f).Incidents[0].Time.Format(time.TimeOnly); got != want {
			t.Errorf("the clock is %s ahead: got %s, want %s", ahead, got, want)
		}
	}
}

func TestMemory(t *testing.T) {
	forget := func(f *Facts) { f.Past = vitals.Recollection{} }
	for want, change := range map[string]func(*Facts){
		"systemctl enable --now elastic-etcd-maintain.timer\n": forget,
		"journalctl -u elastic-etcd-maintain.service\n":        func(f *Facts) { forget(f); f.Host.TimerRuns = true },
		"from cron: elastic-etcd maintain --name=n1\n":         func(f *Facts) { forget(f); f.Host.Timer = false },
		"--name=n1 --history-dir ~/":                           func(f *Facts) { forget(f); f.Host.Timer, f.Host.Root = false, false },
		"Run this as root":                                     func(f *Facts) { forget(f); f.Host.Root, f.Host.Configured = false, true },
		"Give --data-dir":                                      func(f *Facts) { forget(f); f.Disk = joiner.Disk{Unread: "no path"} },
		"remove the setting of --history-dir":                  func(f *Facts) { forget(f); f.Host.HistoryDir = hoststate.NoHistory },
		"No member is known on this machine":                   func(f *Facts) { forget(f); f.Disk, f.Present.Status.Self = joiner.Disk{}, 0 },
		"ends at 2026-12-18 03:00:00.\nTo get a memory":        func(f *Facts) { f.Past.Last = night },
		"begins at 2026-12-18 03:00:00":                        func(f *Facts) { f.Past.Since = night },
		"the list in the cluster could not be read: denied":    func(f *Facts) { f.Past.ListErr = errors.New("denied") },
		"this host could not be read: denied":                  func(f *Facts) { f.Past.OwnErr = errors.New("denied") },
		"Without a quorum, this is only what this host":        func(f *Facts) { f.Present.Status.Quorum = false },
		"Cluster 109e75cdc22e5dd2: no member answers":          func(f *Facts) { f.Present.Status = joiner.Status{} },
	} {
		f := healthy()
		change(&f)
		wantIn(t, printed(t, WriteText, New(f)), want)
	}
}

// TestSlowAllDay: hundreds of short stalls hide neither the long one, nor an election, nor another cause.
func TestSlowAllDay(t *testing.T) {
	r := New(eventful())
	for i := range 300 {
		at := r.Since.Add(time.Duration(i) * 4 * time.Minute)
		r.Incidents = append(r.Incidents, Entry{Incident: incident.Incident{
			Time: at, Window: incident.Period{From: at, To: at.Add(time.Minute)}, Lasted: time.Second, Election: i%50 == 1,
			Member: r.Members[2], Cause: incident.SlowDisk, Summary: "slow", Remedy: "mend it",
		}})
	}
	r.Incidents[100].Lasted = 14 * time.Second
	text := printed(t, WriteText, r)
	wantIn(t, text, "(killed)", "lasted about 14s", "292 times from 2026-12-17 about 09:00", "2026-12-18 about 04:56  slow (slow-disk)\n")
	if lines, elections := strings.Count(text, "\n"), strings.Count(text, "with an election"); lines > 50 || elections != 6 {
		t.Errorf("%d lines, and %d of 6 elections:\n%s", lines, elections, text)
	}
	if html := printed(t, WriteHTML, r); strings.Count(html, `<rect class="silent"`) != 301 || strings.Count(html, `class="number"`) != 5 {
		t.Errorf("want a bar for each incident, and a number for those that are told: %s", html)
	}
}

func TestTextStaysText(t *testing.T) {
	const hostile = "<script>\x1b[2J\u202e\nforged"
	f := eventful()
	f.Present.Status.Cluster.Members[1].Name, f.Past.Spans[0].Journal[0].Text, f.Past.ListErr = hostile, hostile, errors.New(hostile)
	f.Present.Status.Cluster.Members[2].Name = hostile
	r := New(f)
	r.Incidents[0].Patroni, r.Risks = []string{"of Patroni " + hostile}, []risk.Risk{{Text: hostile, Remedy: hostile}}
	text, html := printed(t, WriteText, r), printed(t, WriteHTML, r)
	if strings.ContainsAny(text+html+printed(t, WriteJSON, r), "\x1b\u202e") || strings.Contains(text, "\nforged") || strings.Contains(html, "<script") {
		t.Errorf("%s\n%s", text, html)
	}
	wantIn(t, text, "of Patroni <script>")
	wantIn(t, html, "of Patroni &lt;script&gt;", "Content-Security-Policy")
}

// TestObserve: doctor looks again only if an election could end, and keeps the first result if none has.
func TestObserve(t *testing.T) {
	electing := func(answering int) joiner.Observation {
		members := healthy().Present.Status.Cluster.Members
		for i := range answering {
			members[i].Health.Reached = members[i].ClientURLs[0]
		}
		return joiner.Observation{Disk: joiner.Disk{State: joiner.DiskData, ClusterID: 1, MemberID: 1}, Views: []joiner.View{{ClusterID: 1, Members: members}}}
	}
	elected := electing(2)
	elected.Clusters = []joiner.Cluster{{ID: 1, Members: elected.Views[0].Members}}
	for name, c := range map[string]struct {
		looks  []joiner.Observation
		left   time.Duration
		chosen int
	}{
		"a quorum":     {[]joiner.Observation{elected}, time.Hour, 0},
		"too few":      {[]joiner.Observation{electing(1)}, time.Hour, 0},
		"no time left": {[]joiner.Observation{electing(2)}, 0, 0},
		"it ends":      {[]joiner.Observation{electing(2), elected}, time.Hour, 1},
		"it goes on":   {[]joiner.Observation{electing(2), {}}, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			looked := 0
			got, err := observe(t.Context(), joiner.Policy{}, time.Now().Add(c.left), func(context.Context) (joiner.Observation, error) {
				looked++
				return c.looks[min(looked, len(c.looks))-1], nil
			})
			if err != nil || looked != len(c.looks) || !reflect.DeepEqual(got, c.looks[c.chosen]) {
				t.Errorf("%s: %d observations, %v, %+v", name, looked, err, got)
			}
		})
	}
}
