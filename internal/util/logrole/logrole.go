// Package logrole says what a log entry means to a person at a terminal. A pipe, a file and the journal get every entry in
// the same way, whatever its role.
package logrole

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Role is the meaning of an entry.
type Role int

// The roles.
const (
	// Message is the role of an entry that was given none. It stays on the screen.
	Message Role = iota
	// Result says that the command has succeeded, and with what.
	Result
	// Hint says what to do about the previous entry.
	Hint
	// Activity says what the command is doing or waiting for. The next entry replaces it.
	Activity
	// Detail is shown only with -v, because it is internal, or because the screen shows it in another way.
	Detail
)

type key struct{}

// In returns a logger whose entries have this role. The role is no field, because the log prints those.
func (r Role) In(log logrus.FieldLogger) *logrus.Entry {
	return log.WithFields(nil).WithContext(context.WithValue(context.Background(), key{}, r))
}

// Of returns the role of an entry.
func Of(e *logrus.Entry) Role {
	if e.Context == nil {
		return Message
	}

	role, _ := e.Context.Value(key{}).(Role)
	return role
}

// Warn logs a warning, and then its hint, on a line of its own.
func Warn(log logrus.FieldLogger, w advice.Warning) {
	log.Warn(w.Text)
	LogHint(log, logrus.WarnLevel, w.Hint)
}

// WarnWithForm is like Warn, for a warning whose form includes the hint. The form may be nil.
func WarnWithForm(log logrus.FieldLogger, w advice.Warning, form *advice.Form) {
	if form == nil {
		Warn(log, w)
		return
	}

	Message.WithForm(log, *form).Warn(w.Text)
	if w.Hint != nil {
		Detail.In(log).Warn(format.HintLabel + w.Hint.String())
	}
}

// Warnf logs a warning that contains a command. It takes the arguments of advice.Of.
func Warnf(log logrus.FieldLogger, text string, args ...any) {
	Message.Log(log, logrus.WarnLevel, advice.Of(text, args...))
}

// LogHint logs what to do about the previous entry, if anything.
func LogHint(log logrus.FieldLogger, level logrus.Level, hint advice.Advice) {
	if hint != nil {
		Hint.Log(log, level, advice.Of(format.HintLabel+"%s", hint))
	}
}

type messageKey struct{}

// Log logs a message in this role, and keeps its commands for MessageOf.
func (r Role) Log(log logrus.FieldLogger, level logrus.Level, message advice.Advice) {
	entry := r.In(log)
	entry.WithContext(context.WithValue(entry.Context, messageKey{}, message)).Log(level, message.String())
}

// MessageOf returns the message of an entry with its commands.
func MessageOf(e *logrus.Entry) (message advice.Advice) {
	if e.Context != nil {
		message, _ = e.Context.Value(messageKey{}).(advice.Advice)
	}
	return message.For(e.Message)
}

type formKey struct{}

// WithForm is like In, for entries in whose place a terminal shows a form that says the same.
func (r Role) WithForm(log logrus.FieldLogger, form advice.Form) *logrus.Entry {
	entry := r.In(log)
	return entry.WithContext(context.WithValue(entry.Context, formKey{}, form))
}

// FormOf returns the form of an entry, if it has one.
func FormOf(e *logrus.Entry) (form advice.Form, hasForm bool) {
	if e.Context != nil {
		form, hasForm = e.Context.Value(formKey{}).(advice.Form)
	}
	return form, hasForm
}
