package render

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/environ"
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

// Screen draws the frames of status --watch. On a terminal, each frame replaces the previous one.
// Elsewhere they follow each other.
type Screen struct {
	out      io.Writer
	terminal func() (dimensions, bool) // the current size of out, and whether it is a terminal
	color    bool
	drawn    int // the number of lines in the last frame
}

// dimensions is the size of a terminal, in characters. Zero means unknown.
type dimensions struct{ columns, lines int }

// NewScreen returns a Screen that follows the conventions of NO_COLOR and TERM.
func NewScreen(out io.Writer, env environ.Vars) *Screen {
	term := env.Get("TERM")
	return &Screen{out: out, color: env.Get("NO_COLOR") == "", terminal: func() (dimensions, bool) {
		now, terminal := TerminalSize(out)
		return now, terminal && term != "" && term != "dumb"
	}}
}

// Draw writes a frame with one call, so that it does not flicker.
func (s *Screen) Draw(f Frame) error {
	now, terminal := s.terminal()
	var b strings.Builder
	if !terminal {
		for _, line := range slices.Concat(f.head, f.members, f.foot, []string{f.summary, ""}) {
			fmt.Fprintln(&b, line)
		}
		_, err := io.WriteString(s.out, b.String())
		return err
	}
	lines := append(f.fit(now.lines), f.summary)
	if s.drawn > 0 {
		fmt.Fprintf(&b, "\x1b[%dA\r", s.drawn) // up to the first line
	}
	for i, line := range lines {
		line = clip(line, now.columns)
		if i == len(lines)-1 && s.color {
			line = colorOf(f.exit) + line + "\x1b[0m"
		}
		fmt.Fprintf(&b, "%s\x1b[K\n", line) // clears the rest of the line
	}
	b.WriteString("\x1b[J") // clears what is left of a longer frame
	s.drawn = len(lines)
	_, err := io.WriteString(s.out, b.String())
	return err
}

// TerminalSize returns the size of w, and reports whether w is a terminal.
func TerminalSize(w io.Writer) (dimensions, bool) {
	f, isFile := w.(screen.File)
	if !isFile {
		return dimensions{}, false
	}
	now, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return dimensions{}, false
	}
	return dimensions{int(now.Col), int(now.Row)}, true
}

// fit returns the lines above the summary line. It leaves out members if the terminal is not high enough.
func (f Frame) fit(height int) []string {
	room := height - len(f.head) - len(f.foot) - 3 // the summary, the line for members left out, and the cursor
	members := f.members
	if height > 0 && len(members) > max(room, 0)+1 {
		members = append(slices.Clone(members[:max(room, 0)]), fmt.Sprintf("  ... %d more", len(members)-max(room, 0)))
	}
	return slices.Concat(f.head, members, f.foot)
}

// clip cuts a line at the width of the terminal. A longer one would wrap, and Draw would not know
// how far to move the cursor up.
func clip(line string, columns int) string {
	if columns <= 0 {
		return line
	}
	used := 0
	for i, r := range line {
		if used += columnsOf(r); used > columns {
			return line[:i]
		}
	}
	return line
}

// columnsOf returns an upper bound on the number of columns that a character occupies.
func columnsOf(r rune) int {
	if r >= 0x1100 { // wide characters begin here
		return 2
	}
	return 1
}

// colorOf returns the color of the summary line for an exit status: green, yellow or red.
func colorOf(code int) string {
	switch code {
	case 0:
		return "\x1b[32m"
	case exit.CodeFragile:
		return "\x1b[33m"
	}
	return "\x1b[31m"
}
