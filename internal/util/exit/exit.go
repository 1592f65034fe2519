// Package exit maps errors to the exit codes of elastic-etcd, which scripts and systemd act on.
package exit

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The exit codes besides those of a joiner.Plan. docs/reference/exit-codes.md lists them all.
const (
	// CodeUnexpected is for an error for which there is no advice.
	CodeUnexpected = 1
	// CodeUsage is for a mistake in the command line or the configuration.
	CodeUsage = 2
	// CodeFragile means that the cluster has a quorum, but would lose it if one more voter failed. For doctor, it means
	// that all its findings are in the past.
	CodeFragile = 3
	// CodeFindings means that something needs action now.
	CodeFindings = 4
	// CodeGate is for apply --gate, which runs as the ExecCondition= of etcd's unit. This status makes systemd fail the
	// unit instead of skipping it, so that Restart= tries again.
	CodeGate = 255
)

// Error is an error that makes a command exit with a particular status.
type Error struct {
	Code int
	// Err is the message for the operator. It is nil if the reason is in the log already.
	Err error
	// Hint says what to do. It is printed on a line of its own.
	Hint advice.Advice
	// Flags names the flags whose values are wrong. On a configured host, the message is prefixed
	// with the line of the file that sets one of them.
	Flags []string
	// MessageFlags names the flags that the message advises to pass, if there is no hint.
	MessageFlags []string
	// Details are lines that are printed before the message, such as a list that it refers to.
	Details []string
	// Form replaces all of the above at a terminal. If it is nil, Shown builds one.
	Form *advice.Form
	// IsReported means that the command's report has the cause and the steps, so that a person needs no error after it.
	// Finding is its code there.
	IsReported bool
	Finding    string
}

// Error returns the message and the hint on one line, so that the hint is not lost in JSON or in a report to another host.
func (e *Error) Error() string { return format.WithHint(e.Message(), e.Hint.String()) }

// Message returns the message without the hint, or the exit code if there is none.
func (e *Error) Message() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// About records which flags have wrong values, the likeliest first.
func (e *Error) About(flags ...string) *Error {
	e.Flags = flags
	return e
}

// WithHint records what to do. It drops the form, which would hide the new hint.
func (e *Error) WithHint(hint advice.Advice) *Error {
	e.Hint, e.Form = hint, nil
	return e
}

// WithForm records what a terminal shows.
func (e *Error) WithForm(f advice.Form) *Error {
	e.Form = &f
	return e
}

// Completed returns a copy whose commands have the flags of the invocation.
func (e *Error) Completed(i advice.Invocation) *Error {
	completed := *e
	completed.Hint = i.Complete(e.Hint)
	if e.Err != nil && len(i.Flags) > 0 && advice.In(e.Err).HasCommand() {
		completed.Err = advice.Errorf("%s", i.Complete(advice.In(e.Err)))
	}
	if e.Form != nil {
		completed.Form = new(i.CompleteForm(*e.Form))
	}
	return &completed
}

// WithHintf is like WithHint, with the arguments of advice.Of.
func (e *Error) WithHintf(text string, args ...any) *Error {
	return e.WithHint(advice.Of(text, args...))
}

// Advice returns the text of Error with its commands.
func (e *Error) Advice() advice.Advice {
	message := advice.Text(e.Message())
	if e.Err != nil {
		message = advice.In(e.Err)
	}
	return advice.Join("; "+format.HintLabel, message, e.Hint)
}

// With returns an error with any exit code. If err is itself an Error, its hint is kept.
func With(code int, err error) *Error {
	if inner, is := err.(*Error); is && inner.Hint != nil { //nolint:errorlint // unwrapping would lose the outer message
		return With(code, inner.withoutHint()).WithHint(inner.Hint)
	}
	return &Error{Code: code, Err: err}
}

func (e *Error) withoutHint() *Error {
	bare := *e
	return bare.WithHint(nil)
}

// Errorf is like advice.Errorf, for a message that wraps other errors. The result has the exit code of the first of them that
// has one. Their hints are moved out of the message, and become the hint of the result.
func Errorf(text string, args ...any) *Error {
	var hints []advice.Advice
	bare := slices.Clone(args)
	for i, arg := range args {
		if inner, is := arg.(*Error); is && inner.Hint != nil {
			hints = append(hints, inner.Hint)
			bare[i] = inner.withoutHint()
		}
	}

	hints = slices.CompactFunc(hints, advice.Advice.Equal)
	err := advice.Errorf(text, bare...)
	return With(Code(err), err).WithHint(advice.Join("; also: ", hints...))
}

// Silently returns an exit code whose reason has been logged or printed.
func Silently(code int) *Error { return With(code, nil) }

// NotNow marks an error after which the same command may succeed later (75).
func NotNow(err error) *Error { return With(joiner.ExitNotNow, err) }

// Refused marks an error that needs an operator (78).
func Refused(err error) *Error { return With(joiner.ExitNeedsHuman, err) }

// Declined returns the error for a question that the operator has answered with no.
func Declined() *Error {
	return Refused(errors.New("nothing was changed")).WithForm(advice.Form{Verdict: "Nothing was changed"})
}

// Unexpected marks an error for which there is no advice (1).
func Unexpected(err error) *Error { return With(CodeUnexpected, err) }

// Printing classifies the result of printing something, such as "the report". It returns nil if err is nil.
func Printing(what string, err error) error {
	if err == nil {
		return nil
	}
	return Unexpected(fmt.Errorf("write %s: %w", what, err))
}

// Usagef returns an error in the command line or the configuration (2).
func Usagef(text string, args ...any) *Error {
	return With(CodeUsage, advice.Errorf(text, args...))
}

// WriteFailed classifies an error of a write. A full disk is worth another try, and a
// wrong path is not.
func WriteFailed(err error) *Error {
	if Temporary(err) {
		return NotNow(err)
	}
	return Refused(err)
}

// Code returns the exit status for a command that returned err. An error that nothing has classified is unexpected.
func Code(err error) int {
	if err == nil {
		return joiner.ExitDone
	}
	if e, classified := errors.AsType[*Error](err); classified {
		return e.Code
	}
	return CodeUnexpected
}

// Retryable reports whether another run may have a different result. That includes errors that are marked as unexpected,
// because they may come from systemd's bus, which can start late. Nothing is known about an unclassified error, so it is final.
func Retryable(err error) bool {
	e, classified := errors.AsType[*Error](err)
	return classified && (e.Code == joiner.ExitNotNow || e.Code == CodeUnexpected)
}

// Temporary reports whether a write of the result may succeed later without a change of the
// configuration. Unlike for etcd's data, that includes a read-only file system: early in a boot, it
// may not have been remounted yet.
func Temporary(err error) bool { return IsTransient(err, syscall.EROFS) }

var transientErrnos = []error{
	syscall.ENOSPC, syscall.EDQUOT, // a full disk
	syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT, // a failing disk or network file system
	syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN, // exhausted resources
	syscall.EINTR,   // a signal
	syscall.EPIPE,   // a reader that has exited
	syscall.ETXTBSY, // a program that is being installed
}

// IsTransient reports whether err wraps an error of the operating system that may go away by itself, or one of the
// errors in the parameter more, which the caller knows to be temporary. After such an error, a run exits with status 75
// and is retried.
func IsTransient(err error, more ...error) bool {
	return slices.ContainsFunc(slices.Concat(transientErrnos, more), func(known error) bool { return errors.Is(err, known) })
}
