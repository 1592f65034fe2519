package logging

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/joiner"
)

// startExtension is how much additional start-up time each call of NotifyWaiting requests from
// systemd.
const startExtension = 30 * time.Second

// Notify sends messages to systemd. In an ExecCondition= or ExecStartPre= it works only
// with NotifyAccess=all. Without a listener it does nothing.
func Notify(lines ...string) {
	_, _ = daemon.SdNotify(false, strings.Join(lines, "\n"))
}

// maxStatus is the maximum length of a status, in bytes. systemd ignores messages longer than 4096
// bytes.
const maxStatus = 3000

// statusLine returns the message that sets the line "Status:" of systemctl status.
func statusLine(text string) string {
	return "STATUS=" + format.Shorten(format.Printable(text), maxStatus)
}

func notifyStatus(text string) { Notify(statusLine(text)) }

// NotifyWaiting shows a wait in systemctl status, and extends the start timeout.
func NotifyWaiting(text string) {
	Notify(statusLine(text), fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", startExtension.Microseconds()))
}

// NotifyEnd shows a failure or a refusal in systemctl status. After a success it clears the status,
// which the unit would otherwise keep showing for as long as etcd runs.
func NotifyEnd(plan joiner.Plan) {
	if plan.Exit == joiner.ExitDone {
		notifyStatus("")
		return
	}
	notifyStatus(format.WithHint(headline(plan), plan.Hint))
}

// headline summarizes the result of a failed run in one line.
func headline(plan joiner.Plan) string {
	outcome := "refused"
	switch plan.Exit {
	case joiner.ExitNotNow:
		outcome = "not now"
	case exit.CodeUnexpected:
		outcome = "failed"
	}
	if plan.Reason == "" {
		return fmt.Sprintf("%s (exit %d): %s", outcome, plan.Exit, plan.Text)
	}
	return fmt.Sprintf("%s (%s, exit %d): %s", outcome, plan.Reason, plan.Exit, plan.Text)
}

var endFormat = lazyregexp.New(`^(?:refused|not now|failed) \((?:([a-z0-9-]+), )?exit ([0-9]+)\): (.*?)(?:; ` +
	format.HintLabel + `(.*))?$`)

// ParseEnd reverses the status that NotifyEnd sets, from which setup learns why etcd did not start.
func ParseEnd(status string) (plan joiner.Plan, isEnd bool) {
	found := endFormat().FindStringSubmatch(status)
	if found == nil {
		return joiner.Plan{}, false
	}

	code, _ := strconv.Atoi(found[2]) // it has only digits
	return joiner.Plan{Reason: joiner.Reason(found[1]), Exit: code, Text: found[3], Hint: found[4]}, true
}

// Wait is the status of etcd's unit while elastic-etcd waits before it lets etcd start. That status is the only way in which
// setup and restart learn from systemd why a start takes long, so String and ParseWait define its format together.
type Wait struct {
	Reason joiner.Reason
	Text   string
	Left   string // the time until this attempt ends; may be empty
	Hint   string
}

func (w Wait) String() string {
	text := fmt.Sprintf("waiting (%s): %s", w.Reason, w.Text)
	if w.Left != "" {
		text += ", " + w.Left + " left"
	}
	return format.WithHint(text, w.Hint)
}

var waitFormat = lazyregexp.New(`^waiting \(([a-z0-9-]+)\): (.*?)(?:, ([0-9hms]+) left)?(?:; ` + format.HintLabel + `(.*))?$`)

// ParseWait reverses Wait.String. It returns the zero value for any other status.
func ParseWait(status string) Wait {
	found := waitFormat().FindStringSubmatch(status)
	if found == nil {
		return Wait{}
	}
	return Wait{Reason: joiner.Reason(found[1]), Text: found[2], Left: found[3], Hint: found[4]}
}
