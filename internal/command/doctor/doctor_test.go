package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
		Since: now.Add(-24 * time.Hour),
		Host:  Host{HistoryDir: statedir.DefaultHistoryDir, IsRoot: true, HasTimer: true, MaintainCommand: "elastic-etcd maintain --name=n1"},
		Present: diagnosis.Diagnosis{
			Now: now, Disk: joiner.Disk{ClusterID: c.ID, MemberID: 1, Members: c.Members},
			Status: joiner.Status{Cluster: c, Quorum: true, Self: 1, Voters: 3, Healthy: 3, Tolerance: 1},
			Past:   healthlog.History{Since: now.AddDate(0, 0, -7), Last: now.Add(-time.Minute)},
		},
	}
}

// diagnosed returns the report on these facts, with the findings that package diagnosis would add.
func diagnosed(f Facts) Report {
	d := &f.Present
	o := joiner.Observation{Disk: d.Disk, Views: []joiner.View{{ClusterID: d.Disk.ClusterID, Members: d.Status.Cluster.Members}}}
	o.Disk.State, o.Disk.Running = joiner.DiskData, true
	if why, isBlocked := joiner.WhyNoStatus(joiner.Policy{Unit: d.Unit}, o, d.Status); isBlocked && !d.Status.Quorum {
		d.NoStatus = exit.OfPlan(why)
	}
	d.Findings = risk.Find(d.Facts)
	return New(f)
}

func piped(r Report) string { return screen.Pipe.Render(r) }

func minuteOf(member joiner.ID, from time.Time) incident.Span {
	return incident.Span{Member: member, Name: "10.0.0." + member.String(), From: from, To: from.Add(time.Minute)}
}

// eventful returns facts in which the second member was killed and the third was defragmented.
func eventful() Facts {
	f, killed, defragmented := healthy(), minuteOf(2, night), minuteOf(3, night.Add(time.Hour))
	killed.Exit, killed.Started = &incident.Exit{Abrupt: true}, night.Add(19*time.Second)
	killed.Journal = []incident.Line{{Topic: incident.LoggedSignal, Time: night.Add(12 * time.Second), Text: "etcd.service: Main process exited, code=killed, status=9/KILL"}}
	defragmented.Defrag = joiner.Duration(2 * time.Second)
	f.Present.Past.Spans = []incident.Span{killed, defragmented}
	return f
}

func at(second int) time.Time { return night.Add(time.Duration(second) * time.Second) }

func event(member joiner.ID, cause incident.Cause, began, seconds int) incident.Incident {
	m := incident.Member{ID: member, Name: "10.0.0." + member.String()}
	return incident.Incident{
		Member: m, Cause: cause, Time: at(began), Exact: true, Lasted: time.Duration(seconds) * time.Second,
		Window: incident.Period{From: at(began - 20), To: at(began + seconds + 20)}, Summary: string(cause) + " on " + m.Name,
	}
}

// outage returns an analysis with one outage. Its maximum duration is the time from began to ended.
func outage(began, ended, atLeast int, causes ...incident.Incident) incident.Analysis {
	for i := range causes {
		causes[i].InOutage = true
	}
	o := incident.Outage{From: at(began), To: at(ended), AtLeast: time.Duration(atLeast) * time.Second, Causes: causes}
	o.AtMost = o.Period.Length()
	return incident.Analysis{Outages: []incident.Outage{o}, Incidents: slices.Clone(causes)}
}

// badNight is the report that the manual shows.
func badNight() Report {
	first, third, slow, defragmented := event(1, incident.Stop, 721, 135), event(3, incident.Stop, 725, 140), event(2, incident.SlowDisk, 3600, 2), event(3, incident.Defragmentation, 7200, 2)
	first.Summary, third.Summary, defragmented.Summary = "etcd on 10.0.0.1 was stopped", "etcd on 10.0.0.3 was stopped", "the database of 10.0.0.3 was defragmented"
	slow.Summary, slow.Evidence, slow.Remedy = "the disk of 10.0.0.2 was slow", []string{"an fsync or write took 2s"},
		advice.Of("Find out what else was using the disk at that time. On 10.0.0.2, run: "+
			"`journalctl --since='2026-12-18 03:59:30 UTC' --until='2026-12-18 04:00:32 UTC'`")
	a := outage(725, 856, 131, first, third)
	a.Outages[0].Summary = "10.0.0.1 and 10.0.0.3 were stopped at the same time, so there was no quorum"
	a.Outages[0].Remedies = []advice.Advice{advice.Of("Stop only one member at a time, and only while the others are healthy. To restart all members that way, run: `elastic-etcd restart --all`")}
	a.Incidents = append(a.Incidents, slow, defragmented)
	f := withPatroni(871)
	f.Present.Patroni[0].Failsafe = true
	r := assemble(f, a)
	r.Risks = nil
	return r
}

func printed(t *testing.T, write func(Report, io.Writer) error, r Report) string {
	t.Helper()
	var b strings.Builder
	if err := write(r, &b); err != nil {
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
	r := diagnosed(healthy())
	const want = "No problem found\nCluster 109e75cdc22e5dd2: 3 of 3 voters healthy now.\nNo etcd outage was recorded since 2026-12-17 09:00 UTC.\n"
	if got := piped(r); got != want || r.NeedsAction() {
		t.Errorf("needs action: %v\n%s", r.NeedsAction(), got)
	}
	if got := printed(t, Report.WriteJSON, r); strings.Contains(got, "null") {
		t.Errorf("a list is null: %s", got)
	}
}

// An event that is over gives 3, and only what is wrong now gives 4.
func TestExitStatus(t *testing.T) {
	killed, restarted := event(2, incident.Killed, 0, 7), event(3, incident.Restart, 600, 2)
	if r := assemble(healthy(), incident.Analysis{Incidents: []incident.Incident{killed, restarted}}); len(r.Incidents) != 1 || len(r.Planned) != 1 {
		t.Fatalf("want an incident, and a planned event: %+v", r)
	}

	dead, endless := killed, outage(0, 60, 60, killed)
	dead.Ongoing, endless.Outages[0].Ongoing = true, true
	for name, c := range map[string]struct {
		past        incident.Analysis
		risk        risk.Urgency
		lacksQuorum bool
		want        int
	}{
		"nothing":                         {want: 0},
		"a planned event":                 {past: alone(restarted), want: 0},
		"advice":                          {risk: risk.Advice, want: 0},
		"an incident that is over":        {past: alone(killed), want: 3},
		"an outage that is over":          {past: outage(0, 60, 60, killed), want: 3},
		"such an incident, and advice":    {past: alone(killed), risk: risk.Advice, want: 3},
		"such an incident, and a risk":    {past: alone(killed), risk: risk.Soon, want: 4},
		"an incident that goes on":        {past: alone(dead), want: 4},
		"an outage that goes on":          {past: endless, want: 4},
		"an urgent risk":                  {risk: risk.Now, want: 4},
		"no quorum, and its finding":      {risk: risk.Now, lacksQuorum: true, want: 4},
		"no answer after an old incident": {past: alone(killed), lacksQuorum: true, want: 75},
	} {
		r := assemble(healthy(), c.past)
		r.Failovers = []Failover{{}} // never a reason by itself
		if c.risk != "" {
			r.Risks = risk.Findings{{Urgency: c.risk}}
		}
		var failure error
		if c.lacksQuorum {
			failure = exit.NotNow(errors.New("no quorum"))
		}
		if got := exit.Code(r.result(failure)); got != c.want {
			t.Errorf("%s: the exit status is %d, want %d", name, got, c.want)
		}
	}
}

func TestCommands(t *testing.T) {
	f := healthy()
	f.Until = at(60)
	f.Markers.Commands = []commandlog.Entry{
		{Time: f.Since.Add(-time.Minute), Host: "n1", User: "ann", Command: "evict too-early"},
		{Time: night, Host: "n2", User: "bob", Command: "config set snapshot-count=5", Changes: []string{"snapshot-count: 9 -> 5"}},
		{Time: at(120), Host: "n1", User: "ann", Command: "evict too-late"},
	}

	r := diagnosed(f)
	text, html, doc := piped(r), printed(t, Report.WriteHTML, r), printed(t, Report.WriteJSON, r)
	wantIn(t, text, "\nCommands of operators\n2026-12-18 03:00:00  bob on n2: config set snapshot-count=5\n  changed  snapshot-count: 9 -> 5\n")
	wantIn(t, html, "bob on n2: config set snapshot-count=5")
	var got struct{ Commands []commandlog.Entry }
	if err := json.Unmarshal([]byte(doc), &got); err != nil || !reflect.DeepEqual(got.Commands, f.Markers.Commands[1:2]) {
		t.Errorf("want only the command within the period: %v\n%s", err, doc)
	}
	if strings.Contains(text+html, "evict") || r.result(nil) != nil {
		t.Errorf("want no command from outside the period, and the exit status 0:\n%s", text)
	}
}

func TestJournalThatWasCut(t *testing.T) {
	const gap = "only systemd's lines were read before 2026-12-18 03:00:00. To see more, pass that time as --until."
	f := healthy()
	f.Present.Past, f.Present.Unadopted = healthlog.History{}, &firstaid.Host{Unit: "etcd.service"}
	if text := piped(diagnosed(f)); strings.Contains(text, "too long") {
		t.Errorf("the whole journal was read:\n%s", text)
	}

	f.Journal.ReadFrom = night
	wantIn(t, piped(diagnosed(f)), gap)
	wantIn(t, printed(t, Report.WriteJSON, diagnosed(f)), gap)
}

// TestManual checks that the manual describes every JSON key.
func TestManual(t *testing.T) {
	r := badNight()
	manual, err := os.ReadFile("../../../docs/reference/json.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "## `elastic-etcd doctor`")
	section, _, _ = strings.Cut(section, "\n## ")
	r.Risks, r.Outages, r.Failovers = []risk.Risk{{}}, []Outage{{}}, []Failover{{}}
	for _, key := range regexp.MustCompile(`"(\w+)":`).FindAllStringSubmatch(printed(t, Report.WriteJSON, r), -1) {
		wantIn(t, section, "`"+key[1]+"`")
	}
}

func TestJSON(t *testing.T) {
	r := assemble(healthy(), incident.Analysis{Incidents: []incident.Incident{event(2, incident.Killed, 12, 7)}})
	r.Incidents = append(r.Incidents, Entry{Cause: incident.Unknown, Peers: r.Members[:2]})
	var got struct{ Incidents []json.RawMessage }
	if err := json.Unmarshal([]byte(printed(t, Report.WriteJSON, r)), &got); err != nil {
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
		if got := diagnosed(f).Incidents[0].Time.Format(time.TimeOnly); got != want {
			t.Errorf("the clock is %s ahead: got %s, want %s", ahead, got, want)
		}
	}
}

func TestHistory(t *testing.T) {
	forget := func(f *Facts) { f.Present.Past = healthlog.History{} }
	for want, change := range map[string]func(*Facts){
		"systemctl enable --now elastic-etcd-maintain.timer\n": forget,
		"journalctl -u elastic-etcd-maintain.service\n":        func(f *Facts) { forget(f); f.Host.TimerRuns = true },
		"from cron:\n  elastic-etcd maintain --name=n1\n":      func(f *Facts) { forget(f); f.Host.HasTimer = false },
		"--name=n1 --history-dir ~/":                           func(f *Facts) { forget(f); f.Host.HasTimer, f.Host.IsRoot = false, false },
		"Run this as root":                                     func(f *Facts) { forget(f); f.Host.IsRoot, f.Host.IsConfigured = false, true },
		"Pass the same --data-dir":                             func(f *Facts) { forget(f); f.Present.Disk = joiner.Disk{Unread: "no path"} },
		"remove --history-dir":                                 func(f *Facts) { forget(f); f.Host.HistoryDir = statedir.NoHistory },
		"No member is known on this machine":                   func(f *Facts) { forget(f); f.Present.Disk, f.Present.Status.Self = joiner.Disk{}, 0 },
		"ends at 2026-12-18 03:00:00.\nTo record a history":    func(f *Facts) { f.Present.Past.Last = night },
		"recorded since 2026-12-18 03:00 UTC":                  func(f *Facts) { f.Present.Past.Since = night },
		"the shared history in etcd could not be read: denied": func(f *Facts) { f.Present.Past.ListErr = errors.New("denied") },
		"this host could not be read: denied":                  func(f *Facts) { f.Present.Past.OwnErr = errors.New("denied") },
		"once the quorum is back, so run doctor again":         func(f *Facts) { f.Present.Status.Quorum = false },
		"Cluster 109e75cdc22e5dd2: no member answers":          func(f *Facts) { f.Present.Status = joiner.Status{} },
	} {
		f := healthy()
		change(&f)
		wantIn(t, piped(diagnosed(f)), want)
	}
}

func TestOutage(t *testing.T) {
	r := badNight()
	if len(r.Incidents) != 3 || len(r.Planned) != 1 || r.NeedsAction() {
		t.Errorf("the stops that caused the outage must be incidents: %+v", r)
	}

	wantIn(t, piped(r), "1 etcd outage since 2026-12-17 09:00 UTC: 2026-12-18 03:12:05 to 03:14:16 (about 2m11s).\nPatroni failed over once, at 2026-12-18 03:14:31.\n")
	wantIn(t, strings.Join(strings.Fields(printed(t, Report.WriteJSON, r)), ""), `"until":"2026-12-18T09:00:00Z"`, `"outage":true`,
		`"exact":true,"seconds":131,"min_seconds":131,"max_seconds":131,"ongoing":false,"causes":["stop"],"members":["10.0.0.1","10.0.0.3"]`,
		`"failovers":[{"time":"2026-12-18T03:14:31Z","cluster":"/service/pg1","node":"node2","explained":true}]`)
	wantIn(t, strings.Join(r.Incidents[0].Patroni, "\n"), "lasted longer than", "promoted node2")

	rough := outage(0, 60, 10, event(1, incident.Unknown, 0, 0))
	wantIn(t, piped(assemble(healthy(), rough)), "between 2026-12-18 03:00:00 and 03:01:00 (for 10s to 1m0s): etcd accepted no writes")
	wantIn(t, printed(t, Report.WriteJSON, assemble(healthy(), rough)), `"seconds": null`)
	rough.Outages[0].Ongoing = true
	wantIn(t, piped(assemble(healthy(), rough)), "for at least 10s, with no end recorded yet")
}

// doctor may claim that the whole cluster has no quorum only if enough members are known to be stopped.
func TestWithoutQuorum(t *testing.T) {
	for _, stopped := range []bool{true, false} {
		f := healthy()
		f.Present.Unit = "etcd.service"
		s := &f.Present.Status
		s.Quorum, s.Healthy, f.Present.HealthSample = false, 1, map[joiner.ID]etcdapi.HealthSample{1: {}}
		s.Cluster.Members[0].Health = joiner.Health{Reached: s.Cluster.Members[0].ClientURLs[0]}
		s.Cluster.Members[1].Health, s.Cluster.Members[2].Health = joiner.Health{Refused: stopped}, joiner.Health{}
		text := screen.Terminal{Width: 80}.Render(diagnosed(f))
		if strings.Contains(text, "the others may have a quorum") == stopped || strings.Contains(text, "systemctl start") != stopped {
			t.Errorf("want no certainty, and no command to start etcd, unless a member is known to be stopped (%v):\n%s", stopped, text)
		}
	}
}

func TestSamplesPending(t *testing.T) {
	const again = "run doctor again in a minute or two"
	f := healthy()
	f.Present.HealthSample = map[joiner.ID]etcdapi.HealthSample{2: {Started: now.Add(-time.Second)}}
	wantIn(t, piped(diagnosed(f)), again)
	wantIn(t, printed(t, Report.WriteHTML, diagnosed(f)), "a member has just started", again)
	f = healthy()
	f.Present.Now, f.Present.Past.Last = at(70), at(65)
	wantIn(t, piped(assemble(f, outage(0, 60, 60, event(1, incident.Stop, 0, 60)))), again)
}

// The approximate time of a cause is shown only if it differs from the time of the outage.
func TestRoughTimeOfCause(t *testing.T) {
	early, last := event(1, incident.Stop, -3600, 0), event(2, incident.Stop, 10, 0)
	early.Exact, last.Exact = false, false
	wantIn(t, piped(assemble(healthy(), outage(0, 60, 60, early, last))), "about 02:00  stop on 10.0.0.1\n            - stop on 10.0.0.2\n")
}

// A member that is still down is shown, even though the outage that its crash caused was before the report.
func TestCauseOfEarlierOutage(t *testing.T) {
	dead, f := event(1, incident.Killed, 0, 0), healthy()
	dead.Ongoing, f.Since = true, at(100)
	wantIn(t, piped(assemble(f, outage(0, 2, 2, dead))), "No etcd outage", "(cause: killed), with no end")
}

// A report that lacks information must not say that all is well.
func TestIncompleteReportSaysSo(t *testing.T) {
	for want, change := range map[string]func(*Report){
		"but some checks have timed out":       func(r *Report) { r.IsPartial = true },
		"but the history is incomplete":        func(r *Report) { r.History.Gaps = []string{"a gap"} },
		"so some samples may be missing":       func(r *Report) { r.Healthy = 2 },
		"not all members could be checked":     func(r *Report) { r.Healthy = 2 },
		"unknown whether Patroni failed over":  func(r *Report) { r.HasPatroni, r.PatroniUnread = true, true },
		"etcd may be down now":                 func(r *Report) { r.Quorum = false },
		"cannot be read without a quorum":      func(r *Report) { r.Quorum = false },
		"09:00 UTC to 2026-12-18 03:00 UTC.\n": func(r *Report) { r.Until = night },
		"--until does not apply to the risks":  func(r *Report) { r.Until = night },
	} {
		r := diagnosed(healthy())
		change(&r)
		wantIn(t, piped(r), want)
	}
}

// Thousands of short outages and stalls must not hide the long ones, the last one, or an incident with another cause.
func TestBadMonth(t *testing.T) {
	f := withPatroni()
	f.Since = now.AddDate(0, 0, -30)
	f.Present.Past.Since = f.Since
	var a incident.Analysis
	for i := range 7200 {
		began, seconds := (i-7199)*350, 1
		if i == 100 {
			seconds = 14
		}
		one := outage(began, began+seconds, seconds, event(1, incident.Paused, began, seconds))
		a.Outages, a.Incidents = append(a.Outages, one.Outages...), append(a.Incidents, one.Incidents[0], event(3, incident.SlowDisk, began+100, seconds))
	}

	a.Incidents = append(a.Incidents, event(2, incident.Killed, 300, 1))
	r := assemble(f, a)
	text, html := piped(r), printed(t, Report.WriteHTML, r)
	wantIn(t, text, "7200 etcd outages", "(about 14s): etcd", "2026-12-18 03:00:00 to", "7190 more", "(cause: slow-disk), for about 14s", "7200 times from", "(cause: killed)")
	if lines := strings.Count(text, "\n"); lines > 80 || len(html) > 20_000 {
		t.Errorf("%d bytes of HTML, and %d lines:\n%s", len(html), lines, text)
	}
}

func TestPicture(t *testing.T) {
	r := badNight()
	slices.Reverse(r.Members)
	r.Members[0].Name = "10.0.0.10"
	r.Incidents, r.Planned = nil, nil
	html := printed(t, Report.WriteHTML, r)
	if !regexp.MustCompile(`(?s)>10.0.0.1<.*>10.0.0.2<.*>10.0.0.10<.*>Patroni</text><rect class="failover".*class="band"`).MatchString(html) {
		t.Errorf("want a band, the sorted members and a failover: %s", html)
	}
}

func TestUntrustedTextIsEscaped(t *testing.T) {
	const hostile = "<script>\x1b[2J\u202e\nforged"
	f := eventful()
	f.Present.Status.Cluster.Members[1].Name, f.Present.Past.Spans[0].Journal[0].Text, f.Present.Past.ListErr = hostile, hostile, errors.New(hostile)
	f.Present.Status.Cluster.Members[2].Name = hostile
	r := diagnosed(f)
	r.Incidents[0].Patroni, r.Risks = []string{"of Patroni " + hostile}, []risk.Risk{{Text: hostile, Remedy: risk.Remedy{advice.Text(hostile)}}}
	r.Outages = []Outage{{incident.Outage{Summary: hostile, Remedies: advice.Texts(hostile), Causes: []incident.Incident{r.Incidents[0].Incident}}, []string{"of Patroni " + hostile}}}
	r.Failovers = []Failover{{Node: hostile, Cluster: hostile}}
	r.Commands = []commandlog.Entry{{Host: hostile, User: hostile, Command: hostile, Changes: []string{hostile}}}
	text, html := piped(r), printed(t, Report.WriteHTML, r)
	if strings.ContainsAny(text+html+printed(t, Report.WriteJSON, r), "\x1b\u202e") || strings.Contains(text, "\nforged") || strings.Contains(html, "<script") {
		t.Errorf("%s\n%s", text, html)
	}

	wantIn(t, text, "of Patroni <script>")
	wantIn(t, html, "of Patroni &lt;script&gt;", "Content-Security-Policy")
}

// doctor observes a second time only if an election may be in progress. It keeps the first result if there is still no
// quorum.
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
			look := hosttest.WithStatus(joiner.Policy{}, func(context.Context) (joiner.Observation, error) {
				looked++
				return c.looks[min(looked, len(c.looks))-1], nil
			})
			got, err := observe(t.Context(), time.Now().Add(c.left), look)
			if err != nil || looked != len(c.looks) || !reflect.DeepEqual(got, c.looks[c.chosen]) {
				t.Errorf("%s: %d observations, %v, %+v", name, looked, err, got)
			}
		})
	}
}
