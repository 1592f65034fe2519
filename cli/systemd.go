package cli

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/coreos/go-systemd/v22/journal"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// MessageID marks decisions in the journal: each change of a membership, and the end of
// each run.
const MessageID = "5f2a6c31d0b94e0c8a3c7e914d2f6b08"

// extension is how much more start time each message of a wait requests.
const extension = 30 * time.Second

// notify sends messages to systemd. In an ExecCondition= or ExecStartPre= it works only
// with NotifyAccess=all. Without a listener it does nothing.
func notify(lines ...string) {
	_, _ = daemon.SdNotify(false, strings.Join(lines, "\n"))
}

// maxStatus bounds a status, in bytes. systemd ignores messages of more than 4096.
const maxStatus = 3000

// statusLine returns the message that sets the line "Status:" of systemctl status.
func statusLine(text string) string { return "STATUS=" + shortened(format.Printable(text), maxStatus) }

func notifyStatus(text string) { notify(statusLine(text)) }

// notifyWaiting shows a wait in systemctl status, and extends the start timeout.
func notifyWaiting(text string) {
	notify(statusLine(text), fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", extension.Microseconds()))
}

// notifyEnd shows a refusal in systemctl status. After a good decision it clears the
// status: the unit keeps it for as long as etcd runs.
func notifyEnd(plan joiner.Plan) {
	if plan.Exit == joiner.ExitDone {
		notifyStatus("")
		return
	}
	notifyStatus(withHint(headline(plan), plan.Hint))
}

// headline returns how a run ended, in one line.
func headline(plan joiner.Plan) string {
	word := "refused"
	switch plan.Exit {
	case joiner.ExitNotNow:
		word = "not now"
	case exit.CodeUnexpected:
		word = "failed"
	}
	if plan.Reason == "" {
		return fmt.Sprintf("%s (exit %d): %s", word, plan.Exit, plan.Text)
	}
	return fmt.Sprintf("%s (%s, exit %d): %s", word, plan.Reason, plan.Exit, plan.Text)
}

func withHint(text, hint string) string {
	if hint == "" {
		return text
	}
	return text + "; what to do: " + hint
}

// shortened returns the start of a text of more than most bytes.
func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}

// journalDecision writes a decision to the journal, with fields to search for and its
// file in the history. It reports whether the journal has it.
func journalDecision(plan joiner.Plan, file string) bool {
	if !journal.Enabled() {
		return false
	}
	priority := journal.PriInfo
	if plan.Exit != joiner.ExitDone {
		priority = journal.PriErr
	}
	vars := ofUnit(map[string]string{
		"MESSAGE_ID":           MessageID,
		"ELASTIC_ETCD_STEP":    string(plan.Step),
		"ELASTIC_ETCD_REASON":  string(plan.Reason),
		"ELASTIC_ETCD_EXIT":    fmt.Sprint(plan.Exit),
		"ELASTIC_ETCD_HINT":    format.Printable(plan.Hint),
		"ELASTIC_ETCD_HISTORY": file,
	})
	if plan.Step.Changes() {
		delete(vars, "ELASTIC_ETCD_EXIT") // the run goes on
	}
	err := journal.Send(journalText(plan), priority, vars)
	if err == nil && plan.Hint != "" && plan.Exit != joiner.ExitDone {
		err = journal.Send("what to do: "+format.Printable(plan.Hint), priority, ofUnit(map[string]string{}))
	}
	return err == nil
}

// journalText returns the line that a terminal shows, without time and level.
func journalText(plan joiner.Plan) string {
	f := fields(plan)
	if plan.Exit != joiner.ExitDone {
		f["exit"] = plan.Exit
	}
	b := bytes.NewBufferString(format.Printable(plan.Text))
	writeFields(b, f)
	return strings.TrimSpace(b.String())
}

// ofUnit adds the fields that connect a message to its program and unit. The journal
// finds the unit of a process only while that runs.
func ofUnit(fields map[string]string) map[string]string {
	fields["SYSLOG_IDENTIFIER"] = "elastic-etcd"
	if unit := generator.OwnUnit(); unit != "" {
		fields["OBJECT_SYSTEMD_UNIT"] = unit
	}
	return fields
}

// underJournal reports whether standard error goes to the journal. It adds the time,
// and reads the level from the start of a line (sd-daemon(3)).
func underJournal() bool {
	is, err := journal.StderrIsJournalStream()
	return err == nil && is
}

// journalFormatter writes lines for the journal.
type journalFormatter struct{}

// Format renders one entry.
func (journalFormatter) Format(e *logrus.Entry) ([]byte, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "<%d>%s", priority(e.Level), format.Printable(e.Message))
	writeFields(&b, e.Data)
	return b.Bytes(), nil
}

func priority(l logrus.Level) journal.Priority {
	switch l {
	case logrus.ErrorLevel, logrus.FatalLevel, logrus.PanicLevel:
		return journal.PriErr
	case logrus.WarnLevel:
		return journal.PriWarning
	case logrus.InfoLevel:
		return journal.PriInfo
	}
	return journal.PriDebug
}
