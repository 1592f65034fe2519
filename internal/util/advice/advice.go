// Package advice says what an operator should do, as a list of steps. A pipe gets the steps as one text. A terminal,
// JSON and the tests read their fields. Nothing in the product executes advice.
//
// A step's command stands in backquotes in the format, and its arguments are quoted for a shell:
//
//	advice.Of("to start it, run there: `systemctl start %s`", unit).OnHosts(member.Name)
//
// Only the format is searched for backquotes, so text from another host or from etcd never becomes a command.
package advice

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Advice is a text that may contain commands. It is nil if there is nothing to say.
type Advice []Step

// Step is a command with the words that lead to it, or the words after the last command.
type Step struct {
	Text    string    `json:"text"`
	Command string    `json:"command,omitempty"` // a line for a POSIX shell
	On      Where     `json:"on,omitempty"`
	Hosts   []string  `json:"hosts,omitempty"` // the members' names, if On is ThoseHosts and they are known
	If      Condition `json:"if,omitempty"`

	flags   []string
	preface string // see WithPreface
	rerun   string // see Rerun
}

// Where says on which hosts a command is run.
type Where string

// The places.
const (
	ThisHost   Where = "this"
	ThoseHosts Where = "those" // of which the message speaks
	OtherHosts Where = "others"
	EachHost   Where = "each"
	AnyMember  Where = "any"
)

// Condition is something that only a person can know or choose. A step with one replaces the steps without.
type Condition string

// The conditions.
const (
	HostsLost  Condition = "hosts-lost"  // the hosts that do not answer are gone for good
	DataLost   Condition = "data-lost"   // no host has the cluster's data
	FreshStart Condition = "fresh-start" // nor is it needed
	Reverted   Condition = "reverted"    // a machine was reverted to a snapshot
	AsStated   Condition = "as-stated"   // by the step's text
)

// Text returns advice without a command, whatever the text contains.
func Text(text string) Advice {
	if text == "" {
		return nil
	}
	return Advice{{Text: text}}
}

// String returns the text for a pipe.
func (a Advice) String() string {
	return format.Join(a, "", func(s Step) string { return s.Text + s.Command })
}

// Equal reports whether two texts read the same.
func (a Advice) Equal(other Advice) bool { return a.String() == other.String() }

// MarshalText makes advice a string in JSON. See Steps for the other form.
func (a Advice) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads a text that has no commands, because it may come from anywhere.
func (a *Advice) UnmarshalText(text []byte) error {
	*a = Text(string(text))
	return nil
}

// Steps returns the steps for a program, without the punctuation between them.
func (a Advice) Steps() []Step {
	steps := []Step{}
	for _, s := range a {
		s.Text = strings.TrimSpace(strings.TrimPrefix(strings.TrimLeft(s.Text, ").,;"), " - "))
		s.flags, s.preface = nil, ""
		if s.Text+s.Command != "" {
			steps = append(steps, s)
		}
	}
	return steps
}

// HasCommand reports whether any step has a command.
func (a Advice) HasCommand() bool { return len(a) > 0 && a[0].Command != "" }

// Flags returns each Flag that the text names, in its order.
func (a Advice) Flags() (names []string) {
	for _, s := range a {
		names = append(names, s.flags...)
	}
	return names
}

// Naming records flags that the text spells out.
func (a Advice) Naming(flags ...string) Advice {
	if len(flags) == 0 {
		return a
	}
	return a.then(Step{flags: flags})
}

// On moves the commands from this host to others.
func (a Advice) On(where Where) Advice {
	return a.withCommands(func(s *Step) {
		if s.On == ThisHost {
			s.On = where
		}
	})
}

// OnHosts moves the commands from this host to the hosts of some members.
func (a Advice) OnHosts(names ...string) Advice { return a.On(ThoseHosts).About(names...) }

// About names ThoseHosts, in the steps that do not name them yet.
func (a Advice) About(names ...string) Advice {
	return a.withCommands(func(s *Step) {
		if s.On == ThoseHosts && s.Hosts == nil {
			s.Hosts = names
		}
	})
}

// If puts a condition on the commands that have none.
func (a Advice) If(condition Condition) Advice {
	return a.withCommands(func(s *Step) {
		if s.If == "" {
			s.If = condition
		}
	})
}

func (a Advice) withCommands(change func(*Step)) Advice {
	a = slices.Clone(a)
	for i := range a {
		if a[i].Command != "" {
			change(&a[i])
		}
	}
	return a
}

// Or returns the other advice if there is none.
func (a Advice) Or(other Advice) Advice {
	if a == nil {
		return other
	}
	return a
}

// Capitalized begins the text with a capital, unless it begins with the name of a program.
func (a Advice) Capitalized() Advice {
	a = slices.Clone(a)
	first, _, _ := strings.Cut(a.String(), " ")
	if len(a) > 0 && !slices.Contains([]string{"elastic-etcd", "etcd", "etcdctl", "systemctl", "systemd"}, first) {
		a[0].Text = format.Capitalize(a[0].Text)
	}
	return a
}

// For returns the advice if it reads exactly like the text, and otherwise the text without commands. It serves a
// struct that has both, and whose users may replace the text.
func (a Advice) For(text string) Advice {
	if a.String() != text {
		return Text(text)
	}
	return a
}

// Join concatenates the parts that are not empty.
func Join(separator string, parts ...Advice) (joined Advice) {
	for _, part := range parts {
		if joined != nil && part != nil {
			joined = joined.then(Text(separator)...)
		}
		joined = joined.then(part...)
	}
	return joined
}

// then appends steps, so that only the last one can lack a command.
func (a Advice) then(steps ...Step) Advice {
	a = slices.Clone(a)
	for _, s := range steps {
		if last := len(a) - 1; last >= 0 && a[last].Command == "" {
			s.Text = a[last].Text + s.Text
			s.flags = slices.Concat(a[last].flags, s.flags)
			a = a[:last]
		}
		a = append(a, s)
	}
	return a
}

// Texts is like Text, for a list.
func Texts(texts ...string) (all []Advice) {
	for _, text := range texts {
		all = append(all, Text(text))
	}
	return all
}

// Strings returns the text of each element.
func Strings(all []Advice) (texts []string) {
	for _, a := range all {
		texts = append(texts, a.String())
	}
	return texts
}
