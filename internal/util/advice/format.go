package advice

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Shell is an argument that is a part of a command line, and is quoted already.
type Shell string

// Args quotes several arguments.
func Args(args ...string) Shell { return Shell(format.Join(args, " ", format.ShellWord)) }

// Line returns a command whose arguments are quoted already.
func Line(command string) Advice { return Of("`%s`", Shell(command)) }

// Flag is the name of a flag of elastic-etcd, and prints with two dashes. On a host with a configuration file, the
// operator sets a variable instead, so advice remembers which flags it names.
type Flag string

func (f Flag) String() string { return "--" + string(f) }

// Of is like fmt.Sprintf, for a constant format whose commands stand in backquotes. An argument that is Advice, or an
// error from Errorf, keeps its commands.
func Of(text string, args ...any) Advice {
	if len(args) == 0 && !strings.Contains(text, "`") {
		return Text(fmt.Sprintf(text, args...)) // this call also makes go vet check the callers
	}
	return build(text, args)
}

func build(text string, args []any) (built Advice) {
	p := printer{args: args}
	for text != "" {
		prose, rest, _ := strings.Cut(text, "`")
		built = built.then(p.print(prose, inProse)...)

		command, rest, _ := strings.Cut(rest, "`")
		if words := p.print(command, inCommand); words != nil {
			built = built.then(Step{Command: words.String(), On: ThisHost, flags: words.Flags()})
		}
		text = rest
	}
	return built
}

// printer replaces the verbs in successive parts of a format.
type printer struct {
	args []any
	next int
}

func (p *printer) print(text string, show func(arg any, text string) Advice) (words Advice) {
	for {
		literal, rest, _ := strings.Cut(text, "%")
		words = words.then(Text(literal)...)

		end := strings.IndexFunc(rest, func(r rune) bool { return r == '%' || unicode.IsLetter(r) })
		if end < 0 {
			return words
		}

		words = words.then(show(p.take(rest[:end+1]))...)
		text = rest[end+1:]
	}
}

// take returns the argument of a verb such as "04o" or "[2]s", and its text.
func (p *printer) take(verb string) (arg any, text string) {
	if options, rest, isIndexed := strings.Cut(verb, "["); isIndexed {
		index, letter, _ := strings.Cut(rest, "]")
		n, _ := strconv.Atoi(index)
		p.next = max(n-1, 0)
		verb = options + letter
	}

	if verb == "%" || p.next >= len(p.args) {
		return Shell("%"), "%"
	}

	arg = p.args[p.next]
	p.next++
	return arg, fmt.Sprintf("%"+strings.Replace(verb, "w", "v", 1), arg)
}

func inProse(arg any, text string) Advice {
	switch arg := arg.(type) {
	case Flag:
		return Text(text).Naming(string(arg))
	case Advice:
		return arg.For(text)
	case error:
		return In(arg).For(text)
	}
	return Text(text)
}

func inCommand(arg any, text string) Advice {
	switch arg.(type) {
	case Shell, Flag:
		return inProse(arg, text)
	}
	return Text(format.ShellWord(text))
}

type advisingError struct {
	message Advice
	causes  error
}

func (e *advisingError) Error() string { return e.message.String() }

func (e *advisingError) Unwrap() error { return e.causes }

func (e *advisingError) Advice() Advice { return e.message }

// Errorf is like fmt.Errorf, with the format of Of.
func Errorf(text string, args ...any) error {
	err := fmt.Errorf(text, args...)
	if message := build(text, args); message.HasCommand() {
		return &advisingError{message, err}
	}
	return err
}

// adviser is an error that knows the commands in its message.
type adviser interface {
	error
	Advice() Advice
}

// In returns the message of an error with its commands. An error from fmt.Errorf or errors.Join has only a text, so
// the words that it has put around the message of its cause become prose.
func In(err error) Advice {
	if cause, advises := errors.AsType[adviser](err); advises {
		if before, after, quotesCause := strings.Cut(err.Error(), cause.Error()); quotesCause {
			return Join("", Text(before), cause.Advice(), Text(after))
		}
	}
	return Text(err.Error())
}
