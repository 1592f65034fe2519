package setup

import (
	"io"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// repeatInterval is how often a log repeats a wait, and how long a terminal withholds its hint. A shorter wait needs no advice.
const repeatInterval = 10 * time.Second

// phase is what the start of etcd is waiting for.
type phase struct {
	topic      string // stays the same for the whole wait
	text, hint string
	form       *advice.Form // what a terminal keeps in place of both; may be nil
	isRoutine  bool         // it ends without the operator
	isUrgent   bool         // it does not, so a terminal shows the hint at once
}

func (p phase) String() string { return format.WithHint(p.text, p.hint) }

// brief returns the line beside the spinner.
func (p phase) brief() string {
	if p.form == nil || p.form.Message != nil { // then the verdict may not say for what
		return p.text
	}
	return p.form.Verdict
}

// hasSameCause reports whether two phases are one wait, as before and after systemd has started the unit again.
func (p phase) hasSameCause(other phase) bool {
	a, b := p.form, other.form
	return a != nil && b != nil && a.Verdict == b.Verdict && a.Cause == b.Cause && a.Message.Equal(b.Message)
}

// progress reports each phase as a line of a log, and to the console, which shows it in place of that line.
type progress struct {
	out     io.Writer
	console *screen.Console

	logged   phase // the last one that the log got
	loggedAt time.Time

	current phase
	since   time.Time // when its topic began
	kept    phase     // the last one that was printed on the console for good
}

func (pr *progress) show(p phase) {
	pr.showOnConsole(p)

	isRecent := p.topic == pr.logged.topic && time.Since(pr.loggedAt) < repeatInterval
	isSame := p.topic == pr.logged.topic && p.String() == pr.logged.String()
	if isSame || isRecent {
		return
	}
	pr.logged = p
	pr.loggedAt = time.Now()
	logging.PrintDetail(pr.out, p.String())
}

func (pr *progress) showOnConsole(p phase) {
	if p.topic != pr.current.topic {
		pr.since = time.Now()
	}

	pr.current = p

	isLong := !p.isRoutine && time.Since(pr.since) >= repeatInterval
	if isLong || p.isUrgent {
		pr.keep()
	}

	if p.text == pr.kept.text {
		pr.console.SetActivity("Waiting for etcd. Ctrl-C stops only this wait")
	} else {
		pr.console.SetActivity(p.brief())
	}
}

// keep prints the current phase and its hint above the activity, where they stay and can be copied.
func (pr *progress) keep() {
	if pr.kept.topic == pr.current.topic {
		return
	}

	isRepeated := pr.kept.hasSameCause(pr.current)
	pr.kept = pr.current
	if isRepeated {
		return
	}

	pr.console.Print(func(p *screen.Page) {
		defer p.EndWithGap() // another verdict may follow
		if pr.kept.form != nil {
			p.Form(screen.Caution, *pr.kept.form)
			return
		}

		p.Text(pr.kept.text)
		p.Hint(advice.Text(pr.kept.hint))
	})
}
