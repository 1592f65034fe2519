package logging

import (
	"fmt"
	"io"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// ConsoleOf returns the console on which a person follows this log, or nil.
func ConsoleOf(log *logrus.Logger) *screen.Console {
	console, _ := log.Out.(*screen.Console)
	return console
}

// consoleFormatter shows an entry as its role demands, without its time and its fields.
type consoleFormatter struct{ console *screen.Console }

// Format renders one entry, or makes it the console's activity.
func (f consoleFormatter) Format(e *logrus.Entry) ([]byte, error) {
	switch logrole.Of(e) {
	case logrole.Detail:
		return nil, nil
	case logrole.Activity:
		f.console.SetActivity(e.Message)
		return nil, nil
	}

	return []byte(f.console.Terminal().Render(shownEntry{e})), nil
}

type shownEntry struct{ *logrus.Entry }

func (e shownEntry) Draw(p *screen.Page) {
	if form, hasForm := logrole.FormOf(e.Entry); hasForm {
		p.Form(e.styleOfVerdict(), form)
		return
	}

	text := logrole.MessageOf(e.Entry)
	if cause, hasCause := e.Data[logrus.ErrorKey]; hasCause {
		text = advice.Of("%s: %v", text, cause)
	}

	switch role := logrole.Of(e.Entry); {
	case role == logrole.Hint:
		p.Advice(text)
	case role == logrole.Result:
		p.Styled(screen.Good, text.String())
	case e.Level <= logrus.ErrorLevel:
		if reason, hasReason := e.Data[reasonField]; hasReason { // the manual lists the refusals by this code
			text = advice.Of("%s (%v)", text, reason)
		}
		p.LabeledAdvice(screen.Bad, "error:", text)
	case e.Level == logrus.WarnLevel:
		p.LabeledAdvice(screen.Caution, "warning:", text)
	default:
		p.Advice(text)
	}
}

func (e shownEntry) styleOfVerdict() screen.Style {
	switch {
	case e.Level <= logrus.WarnLevel:
		return screen.Caution
	case logrole.Of(e.Entry) == logrole.Result:
		return screen.Good
	}
	return screen.Bold
}

// PrintWarning is like PrintMessage, for a warning.
func PrintWarning(w io.Writer, text string) {
	if console, isConsole := w.(*screen.Console); isConsole {
		console.Print(func(p *screen.Page) { p.Warning(advice.Warning{Text: text}) })
		return
	}
	PrintMessage(w, "warning: "+text)
}

// PrintDetail prints a line that is not part of the log. A console omits it, as it does an entry with the role Detail.
func PrintDetail(w io.Writer, line string) {
	if _, isConsole := w.(*screen.Console); !isConsole {
		fmt.Fprintln(w, format.Printable(line))
	}
}
