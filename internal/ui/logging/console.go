package logging

import (
	"fmt"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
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
	text := e.Message
	if cause, hasCause := e.Data[logrus.ErrorKey]; hasCause {
		text = fmt.Sprintf("%s: %v", text, cause)
	}

	switch role := logrole.Of(e.Entry); {
	case role == logrole.Hint:
		p.Text(text)
	case role == logrole.Result:
		p.Styled(screen.Good, text)
	case e.Level <= logrus.ErrorLevel:
		if reason, hasReason := e.Data[reasonField]; hasReason { // the manual lists the refusals by this code
			text = fmt.Sprintf("%s (%v)", text, reason)
		}
		p.Labeled(screen.Bad, "error:", text)
	case e.Level == logrus.WarnLevel:
		p.Labeled(screen.Caution, "warning:", text)
	default:
		p.Text(text)
	}
}
