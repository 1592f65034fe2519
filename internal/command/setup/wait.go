package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	poll = 200 * time.Millisecond
	// heartbeat is how often the same wait is printed again, where a line cannot be rewritten.
	heartbeat = 10 * time.Second
	// election is how long etcd may take to be ready although no member is missing.
	election = 3 * time.Second
	// surveyPause is the time between two questions to the other members.
	surveyPause = 2 * time.Second
)

// Watch follows the start of etcd, and says what it waits for. It does no step itself, so it may end at
// any time.
type Watch struct {
	Unit               string
	DeadAfter, Timeout time.Duration // of the host's configuration
	Out                io.Writer
	Terminal           bool // Out can rewrite a line
	LacksNew           bool // as in Report
	// Obstacles says why an etcd that runs has no quorum, or returns "". It may take seconds.
	Obstacles func(context.Context) string
	// IsVoter reports whether this host's member is known to be a voter.
	IsVoter func(context.Context) bool

	topic, line string // what was printed last
	at          time.Time
	obstacles   string      // the last answer of Obstacles
	asking      chan string // delivers the next answer; nil unless one is due
}

// Wait returns nil once etcd serves, and its member is a voter.
func (w *Watch) Wait(ctx context.Context) error {
	defer w.say("", "")
	m, err := generator.Connect(ctx)
	if err != nil {
		return exit.Unexpected(err)
	}
	defer m.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for end := time.Now().Add(w.DeadAfter + w.Timeout); ; sleep.For(ctx, poll) {
		state, err := m.State(ctx, w.Unit)
		switch {
		case ctx.Err() != nil || time.Now().After(end):
			return exit.NotNow(fmt.Errorf("etcd does not serve yet, and goes on trying: systemctl status %s shows what it waits for", format.ShellWord(w.Unit)))
		case err != nil: // systemd drops requests while it reloads
		case state.Active == "active" && !state.Queued:
			return w.awaitVoter(ctx, manager{m}, end)
		case isDown(state) && !staysDown(ctx, m, w.Unit):
			w.say("dead", waitsForHost)
		case isDown(state):
			why := cmp.Or(state.Status, "it is "+state.Active)
			return exit.Refused(errors.New("this host is set up, but etcd did not start: " + why + "; journalctl -u " + format.ShellWord(w.Unit) + " has the log"))
		default:
			w.survey(ctx, state)
			w.say(w.describe(state, time.Now()))
		}
	}
}

const waitsForHost = "Waiting for the network and the disks"

func isDown(s generator.State) bool {
	return (s.Active == "failed" || s.Active == "inactive") && !s.Queued
}

// unitReader is the part of systemd that reports the state of a unit.
type unitReader interface {
	State(ctx context.Context, unit string) (generator.State, error)
}

// staysDown reports whether nothing will start etcd again. If a mount fails, systemd cancels the start,
// and another unit repeats it once the disk is there. That unit ends after it has done so, and so is read first.
func staysDown(ctx context.Context, m unitReader, unit string) bool {
	disk, diskErr := m.State(ctx, generator.DiskUnit(unit))
	etcd, err := m.State(ctx, unit)
	return diskErr == nil && err == nil && !host.IsUnderWay(disk) && isDown(etcd)
}

// survey keeps w.obstacles current while etcd runs and does not serve. It never blocks.
func (w *Watch) survey(ctx context.Context, s generator.State) {
	if s.Sub != "start" || w.Obstacles == nil {
		w.obstacles, w.asking = "", nil
		return
	}
	select {
	case w.obstacles = <-w.asking:
		w.asking = nil
	default:
	}
	if w.asking == nil {
		answer := make(chan string, 1)
		w.asking = answer
		go func() {
			sleep.For(ctx, surveyPause)
			if ctx.Err() == nil {
				answer <- w.Obstacles(ctx)
			}
		}()
	}
}

// waiting matches the status of a decision that waits. Its time is that of one try, which systemd repeats.
var waiting = regexp.MustCompile(`^waiting \(([a-z0-9-]+)\): (.*?)(?:, [0-9hms]+ left)?(; what to do: .*)?$`)

// describe returns what a start waits for, and a topic that stays the same during that wait.
func (w *Watch) describe(s generator.State, now time.Time) (topic, line string) {
	found := waiting.FindStringSubmatch(s.Status)
	switch {
	case s.Sub == "condition" && found != nil && joiner.Reason(found[1]) == joiner.FounderWatch:
		left := max(w.DeadAfter-now.Sub(s.Since), 0).Round(time.Second)
		return found[1], fmt.Sprintf("Making sure that the cluster does not exist yet: founding it in %s", left)
	case s.Sub == "condition" && found != nil && joiner.Reason(found[1]) == joiner.WatchMembers: // it ends by itself
		return found[1], "Waiting: " + found[2]
	case s.Sub == "condition" && found != nil && joiner.Reason(found[1]) == joiner.ClusterUnreachable && w.LacksNew:
		return found[1], "Waiting: " + found[2] + found[3] + "; only if this cluster has never run, press Ctrl-C and run setup again with --new"
	case s.Sub == "condition" && found != nil:
		return found[1], "Waiting: " + found[2] + found[3]
	case s.Sub == "start" && now.Sub(s.Since) > election:
		return s.Sub + w.obstacles, strings.TrimSpace("etcd runs, and waits for most of the members. " + w.obstacles)
	case strings.HasPrefix(s.Sub, "auto-restart"):
		return s.Sub, "systemd tries again: " + cmp.Or(s.Status, "etcd has ended, and journalctl -u "+format.ShellWord(w.Unit)+" says why")
	case s.Sub == "dead":
		return s.Sub, waitsForHost
	}
	return w.topic, w.line
}

// terminalWidth is what any terminal shows in one line, which only then can be rewritten.
const terminalWidth = 79

// say prints a line if its topic is new, and then keeps it current.
func (w *Watch) say(topic, line string) {
	line = format.Printable(line)
	open := w.Terminal && w.line != "" && len(w.line) <= terminalWidth
	switch same := topic == w.topic; {
	case same && line == w.line, same && !open && time.Since(w.at) < heartbeat:
		return
	case same && open:
		fmt.Fprint(w.Out, "\r\x1b[K")
	case open:
		fmt.Fprintln(w.Out)
	}
	w.topic, w.line, w.at = topic, line, time.Now()
	fmt.Fprint(w.Out, line)
	if line != "" && (!w.Terminal || len(line) > terminalWidth) {
		fmt.Fprintln(w.Out)
	}
}
