package render

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Frame is one screenful of status --watch.
type Frame struct {
	head, members, foot []string
	summary             string
	exit                int // the exit code that status would have
}

// FrameOf returns the Frame for a status. statusErr is the error that a single run of status would return now.
func FrameOf(p joiner.Policy, s joiner.Status, statusErr error, now time.Time) Frame {
	f := Frame{exit: exit.Code(statusErr)}
	clock := now.Format(time.TimeOnly)
	if s.Voters == 0 {
		f.head, f.summary = []string{clock}, format.Printable(fmt.Sprint(statusErr))
		return f
	}
	f.head = []string{clock + "  " + format.Printable(clusterLine(s)), ""}
	f.members = memberLines(p, s)
	f.foot = []string{""}
	for _, line := range []string{upgradeLine(s), lockLine(s.Cluster)} {
		if line != "" {
			f.foot = append(f.foot, format.Printable(line))
		}
	}
	f.summary = format.Printable(SummaryLine(s))
	return f
}

func memberLines(p joiner.Policy, s joiner.Status) []string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	format.Row(t, "NAME", "ROLE", "VERDICT", "LOG")
	for _, m := range s.Cluster.Members {
		name := fmt.Sprintf("%q", m.Name)
		if m.Name == "" {
			name = m.ID.String()
		}
		format.Row(t, name, roleText(s.Cluster, m), verdictCell(p, s, m), replicationCell(s, m))
	}
	t.Flush()
	return strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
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
