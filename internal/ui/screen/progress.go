package screen

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/rivo/uniseg"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

const (
	// longPause is how long a command may print nothing before it shows that it is still working.
	longPause = time.Second
	// spinner has only ASCII, which every console can show.
	spinner = `|/-\`
)

// HostRow is the state of one host in a long operation.
type HostRow struct {
	Name, State string
	Style       Style // of the state
}

// progress is what a Console redraws.
type progress struct {
	hosts      []HostRow
	activity   string
	since      time.Time // of the last output
	fillsPause bool
	// isWait means that the activity changes nothing, and ends at the time until unless that is zero.
	isWait bool
	until  time.Time
}

// lines returns one frame. It fits the terminal, because the cursor could not return over a line that has wrapped or
// scrolled away.
func (pr progress) lines(t Terminal, now time.Time) []string {
	elapsed := now.Sub(pr.since)
	hasNews := pr.activity != "" || len(pr.hosts) > 0
	seemsStuck := pr.fillsPause && elapsed >= longPause
	if !hasNews && !seemsStuck {
		return nil
	}

	room := t.Width - indentation - 1 // erasing the rest of a full line would erase its last character
	lines := pr.hostLines(t, room)

	margin := fmt.Sprintf("%c ", spinner[int(elapsed/frameInterval)%len(spinner)])
	activity := fmt.Sprintf("%s (%s)", cmp.Or(escape(pr.activity), "working"), elapsed.Truncate(time.Second).String()+pr.limit(now))
	for _, l := range wrap(advice.Text(activity), room, room) {
		lines = append(lines, t.paint(Faint, margin+clip(l.text, room)))
		margin = strings.Repeat(" ", indentation)
	}

	return lines[max(len(lines)-(t.Height-1), 0):]
}

// limit says how long a wait may go on, and that the operator may end it.
func (pr progress) limit(now time.Time) string {
	switch {
	case !pr.isWait:
		return ""
	case pr.until.IsZero():
		return "; no time limit; Ctrl-C is safe"
	}
	return fmt.Sprintf("; at most %s more; Ctrl-C is safe", max(pr.until.Sub(now), 0).Round(time.Second))
}

func (pr progress) hostLines(t Terminal, room int) (lines []string) {
	nameWidth := 0
	for _, h := range pr.hosts {
		nameWidth = max(nameWidth, uniseg.StringWidth(escape(h.Name)))
	}
	nameWidth = min(nameWidth, room*2/3)

	for _, h := range pr.hosts {
		name := pad(clip(escape(h.Name), nameWidth), nameWidth+gutter)
		state := clip(escape(h.State), room-nameWidth-gutter)
		lines = append(lines, strings.Repeat(" ", indentation)+name+t.paint(h.Style, state))
	}
	return lines
}

func (pr progress) drawHosts(p *Page) {
	table := Table{Columns: make([]Column, 2)}
	for _, h := range pr.hosts {
		table.Rows = append(table.Rows, []Cell{{Text: h.Name}, {h.State, h.Style}})
	}
	p.Table(table)
}
