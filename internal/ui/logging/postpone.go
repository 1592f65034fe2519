package logging

import (
	"bytes"
	"fmt"

	"github.com/sirupsen/logrus"
)

// Postpone keeps the entries of a console back until flush is called, so that a report begins with its verdict and not
// with a warning. Any other log is unaffected.
func Postpone(log *logrus.Logger) (flush func()) {
	console := ConsoleOf(log)
	if console == nil {
		return func() {}
	}

	var entries bytes.Buffer
	log.SetOutput(&entries)
	return func() {
		log.SetOutput(console)
		if entries.Len() > 0 {
			fmt.Fprint(console, "\n"+entries.String())
		}
	}
}
