package render

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// StillServes is what a member that is down means for the clients, while the others have a quorum.
const StillServes = "The cluster still accepts reads and writes."

// Frame is one screenful of status --watch.
type Frame struct {
	Policy joiner.Policy
	Status joiner.Status
	Err    error // what a single run of status would return now
	Now    time.Time
}

// DrawInSequence is Draw for frames that follow each other.
func (f Frame) DrawInSequence(p *screen.Page) {
	f.Draw(p)
	p.EndWithGap()
}

// Draw implements screen.Drawer.
func (f Frame) Draw(p *screen.Page) {
	s := f.Status
	clock := f.Now.Format(time.TimeOnly)
	if s.Voters == 0 {
		p.Styled(screen.Bad, fmt.Sprint(f.Err))
		p.Styled(screen.Faint, "as of "+clock)
		return
	}

	p.Styled(screen.Bad, alarmText(s))
	p.Styled(screen.Bad, divergenceText(s))
	p.Styled(votersVerdict(s))
	if s.Quorum && s.Healthy < s.Voters && s.Tolerance >= 0 && len(s.Alarms()) == 0 {
		p.Text(StillServes)
	}
	p.Styled(screen.Faint, clusterCaption(s)+", as of "+clock)

	t := screen.Table{Columns: []screen.Column{{Heading: "NAME"}, {Heading: "ROLE"}, {Heading: "HEALTH"}}}
	for _, m := range rollout.ByName(s.Cluster.Members) {
		t.Rows = append(t.Rows, []screen.Cell{nameCell(s, m), {Text: role(s.Cluster, m)}, f.progressCell(m)})
	}

	p.Gap()
	p.Table(t)

	p.Gap()
	p.Text(upgradeLine(s))
	p.Advice(lockLine(s.Cluster))
}

// progressCell is the health of a member, with a progress bar if it is on its way out of the cluster or into it.
func (f Frame) progressCell(m joiner.Member) screen.Cell {
	cell := healthCell(f.Status, m)
	_, downFor := f.Status.Verdict(f.Policy, m)
	switch {
	case downFor > 0:
		cell.Text = verdictCell(f.Policy, f.Status, m)
	case m.Learner && !m.Health.Following:
		cell.Text = cmp.Or(replicationCell(f.Status, m), cell.Text)
	}
	return cell
}

// verdictCell says whether a member is alive or dead. For an unreachable member, it shows how much of --dead-after has
// passed.
func verdictCell(p joiner.Policy, s joiner.Status, m joiner.Member) string {
	verdict, evidence := s.Verdict(p, m)
	if verdict != "unknown" || evidence == 0 {
		return verdict
	}
	covered := float64(evidence) / float64(p.DeadAfter)
	return fmt.Sprintf("unreachable %s %s of %s", progressBar(covered), time.Duration(evidence).Round(time.Second), p.DeadAfter)
}

// replicationCell describes the replication of a member as the leader sees it, with a progress bar for a
// learner that is catching up.
func replicationCell(s joiner.Status, m joiner.Member) string {
	text := replicationText(s, m)
	lag, known := s.Lag(m)
	if !m.Learner || !known || s.Newest == 0 || m.Health.Following {
		return text
	}
	done := 1 - float64(lag)/float64(s.Newest)
	return fmt.Sprintf("%s %.0f%%, %s", progressBar(done), 100*done, text)
}

const barWidth = 10

// progressBar draws a fraction between 0 and 1.
func progressBar(part float64) string {
	full := int(barWidth * min(max(part, 0), 1))
	return "[" + strings.Repeat("#", full) + strings.Repeat("-", barWidth-full) + "]"
}
