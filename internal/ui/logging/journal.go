package logging

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// MessageID is the MESSAGE_ID of decisions in the journal: each membership change, and the result of
// each run.
const MessageID = "5f2a6c31d0b94e0c8a3c7e914d2f6b08"

// JournalEnabled reports whether decisions go to the journal. Unit tests switch that off.
var JournalEnabled = journal.Enabled

// JournalDecision writes a decision to the journal, with searchable fields and with the path of the
// file in which the decision was saved for explain. It reports whether that succeeded.
func JournalDecision(plan joiner.Plan, file string) bool {
	if !JournalEnabled() {
		return false
	}

	priority := journal.PriInfo
	if plan.Exit != joiner.ExitDone {
		priority = journal.PriErr
	}

	vars := withUnitFields(map[string]string{
		"MESSAGE_ID":           MessageID,
		"ELASTIC_ETCD_STEP":    string(plan.Step),
		"ELASTIC_ETCD_REASON":  string(plan.Reason),
		"ELASTIC_ETCD_EXIT":    fmt.Sprint(plan.Exit),
		"ELASTIC_ETCD_HINT":    format.Printable(plan.Hint),
		"ELASTIC_ETCD_HISTORY": file,
	})
	if plan.Step.Changes() {
		delete(vars, "ELASTIC_ETCD_EXIT") // the run continues, so there is no exit status yet
	}

	err := journal.Send(journalText(plan), priority, vars)
	if err == nil && plan.Hint != "" && plan.Exit != joiner.ExitDone {
		err = journal.Send(format.HintLabel+format.Printable(plan.Hint), priority, withUnitFields(map[string]string{}))
	}

	return err == nil
}

// journalText returns the line that a terminal shows, without time and level.
func journalText(plan joiner.Plan) string {
	f := planFields(plan)
	if plan.Exit != joiner.ExitDone {
		f["exit"] = plan.Exit
	}
	b := bytes.NewBufferString(format.Printable(plan.Text))
	writeFields(b, f)
	return strings.TrimSpace(b.String())
}

// withUnitFields adds the fields that connect a message to its program and unit. The journal can
// find the unit by itself only while the process still runs.
func withUnitFields(fields map[string]string) map[string]string {
	fields["SYSLOG_IDENTIFIER"] = "elastic-etcd"
	if unit := generator.OwnUnit(); unit != "" {
		fields["OBJECT_SYSTEMD_UNIT"] = unit
	}
	return fields
}

// UnderJournal reports whether standard error goes to the journal, which adds the time itself, and
// reads the level from the start of each line (sd-daemon(3)).
func UnderJournal() bool {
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
