// Package logging reports to the operator what a command is doing: on standard error or in a log file, in the journal,
// and in the status line of systemctl status. Package render, in contrast, formats the results that a command prints to
// standard output.
//
// What it reports is mostly a joiner.Plan, which is one decision: a step, a wait, or the final result of a run, with a
// reason code and a hint that says what to do. A step is lasting if it moves or rewrites data, changes the membership,
// or moves the leadership. Lasting steps and final results are saved in the history that elastic-etcd explain reads.
//
// If a person follows standard error, the log goes to a screen.Console. The role of an entry (package logrole) then
// says how it is shown: a Detail is omitted, an Activity replaces the progress line, and the others stay on the screen.
package logging

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Options are the flags of glog, which the original elastic-etcd of 2016 used.
type Options struct {
	Verbosity              int
	Dir, StderrThreshold   string
	ToStderr, AlsoToStderr bool
	// VModule and BacktraceAt record that these flags were given. They have no effect.
	VModule, BacktraceAt bool
}

// WantsLog reports whether the operator has asked for the log itself, with its times and fields.
func (o Options) WantsLog() bool { return o.Verbosity > 0 || o.Dir != "" }

// New returns a logger for glog's flags. -v 0 and 1 are logrus's level info, 2 to 5 debug, and 6 or
// more trace. -log_dir writes the log to a file, and -stderrthreshold then selects what still goes
// to standard error.
func New(o Options, stderr io.Writer) (*logrus.Logger, error) {
	log := logrus.New()
	log.SetFormatter(lineFormatter{})
	if UnderJournal() {
		log.SetFormatter(journalFormatter{})
	}

	if console, isConsole := stderr.(*screen.Console); isConsole {
		log.SetFormatter(consoleFormatter{console})
	}

	log.SetLevel(level(o.Verbosity))
	log.SetOutput(stderr)
	if o.Dir != "" {
		if err := logToFile(log, o, stderr); err != nil {
			return nil, err
		}
	}

	if o.VModule {
		log.Debug("-vmodule is ignored")
	}

	if o.BacktraceAt {
		log.Debug("-log_backtrace_at is ignored")
	}

	return log, nil
}

// NewForService is like New, but includes the date in each line, because a service runs for weeks.
func NewForService(o Options, stderr io.Writer) (*logrus.Logger, error) {
	log, err := New(o, stderr)
	if err == nil && log.Formatter == (lineFormatter{}) { // the journal adds the date itself
		log.SetFormatter(lineFormatter{dated: true})
	}
	return log, err
}

func level(v int) logrus.Level {
	switch {
	case v >= 6:
		return logrus.TraceLevel
	case v >= 2:
		return logrus.DebugLevel
	}
	return logrus.InfoLevel
}

func logToFile(log *logrus.Logger, o Options, stderr io.Writer) error {
	f, err := openLog(filepath.Join(o.Dir, "elastic-etcd.log"))
	if err != nil {
		return exit.Usagef("--log_dir: %w", err)
	}

	threshold, err := severity(o.StderrThreshold)
	if err != nil {
		return err
	}

	if o.ToStderr || o.AlsoToStderr {
		threshold = logrus.TraceLevel
	}

	log.SetOutput(f)
	log.AddHook(&copyHook{to: stderr, from: threshold})
	return nil
}

// openLog opens a log file for appending. It checks the file, because in a directory that other users
// can write to, such as /tmp, the path could be a link to one of root's files, or a file that another
// user owns.
func openLog(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return nil, err
	}

	info, err := f.Stat()
	if err == nil {
		err = checkOwnLog(path, info)
	}

	if err != nil {
		f.Close()
		return nil, err
	}

	return f, nil
}

// checkOwnLog returns an error unless the log is a regular file that this user owns and that has no
// other hard links.
func checkOwnLog(path string, info os.FileInfo) error {
	stat, known := info.Sys().(*syscall.Stat_t)
	switch {
	case !known || !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", path)
	case stat.Nlink != 1:
		return fmt.Errorf("%s has %d hard links, so writing to it could modify another file: remove it", path, stat.Nlink)
	case int(stat.Uid) != os.Geteuid():
		return fmt.Errorf("%s belongs to another user (UID %d): remove it", path, stat.Uid)
	}
	return nil
}

// severity parses a level as glog does: a number or a name.
func severity(s string) (logrus.Level, error) {
	switch strings.ToUpper(s) {
	case "0", "INFO":
		return logrus.InfoLevel, nil
	case "1", "WARNING":
		return logrus.WarnLevel, nil
	case "2", "ERROR":
		return logrus.ErrorLevel, nil
	case "3", "FATAL":
		return logrus.FatalLevel, nil
	}
	return 0, exit.Usagef("-stderrthreshold=%s is not one of INFO, WARNING, ERROR, FATAL or 0 to 3", s)
}

// copyHook copies the entries at or above a level to a second writer.
type copyHook struct {
	to   io.Writer
	from logrus.Level
}

// Levels returns the levels from the threshold up.
func (h *copyHook) Levels() []logrus.Level { return logrus.AllLevels[:h.from+1] }

// Fire writes the entry.
func (h *copyHook) Fire(e *logrus.Entry) error {
	as, _ := e.Logger.Formatter.(lineFormatter)
	line, err := as.Format(e)
	if err != nil {
		return err
	}
	_, err = h.to.Write(line)
	return err
}

// lineFormatter writes one line for each entry: time, level, message, fields. It
// escapes control characters, so that text from other hosts cannot forge or hide a line.
type lineFormatter struct{ dated bool }

// Format renders one entry.
func (f lineFormatter) Format(e *logrus.Entry) ([]byte, error) {
	layout := "15:04:05.000"
	if f.dated {
		layout = "2006-01-02T15:04:05.000Z07:00"
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %-7s %s", e.Time.Format(layout), e.Level, format.Printable(e.Message))
	writeFields(&b, e.Data)
	return b.Bytes(), nil
}

// writeFields appends the fields, sorted, and ends the line.
func writeFields(b *bytes.Buffer, fields logrus.Fields) {
	for _, k := range slices.Sorted(maps.Keys(fields)) {
		b.WriteString(" " + k + "=" + format.Printable(fmt.Sprint(fields[k])))
	}
	b.WriteByte('\n')
}
