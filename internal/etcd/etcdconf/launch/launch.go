// Package launch follows a command through shells, scripts, sudo and container engines, and finds
// out with which arguments and variables etcd starts in the end. It reads files and runs nothing.
// Where a script depends on something that cannot be read, it follows both branches.
package launch

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"github.com/sttts/elastic-etcd/boundedfile"
)

// Unknown stands in a value for what only a run would show, such as the output of curl.
const Unknown = "\uE000"

// Known reports whether a value has no unknown part.
func Known(value string) bool { return !strings.Contains(value, Unknown) }

// Service is what a unit runs.
type Service struct {
	Before  [][]string // commands that run first, and may write files or create the container
	Command []string
	Env     map[string]string
	Dir     string
	// Read reads scripts and environment files. The default is boundedfile.Read.
	Read func(path string) ([]byte, error)
}

// Place is a line of a file. The zero value stands for the unit.
type Place struct {
	File string
	Line int
}

func (p Place) String() string {
	if p.File == "" {
		return "ExecStart="
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// Value is the value of a variable, and where it was set.
type Value struct {
	Text      string
	At        Place
	Inherited bool // it is still the one of the unit
}

// Start is one way in which the service may start etcd.
type Start struct {
	Program   string // on the host; "" in a container, or if it is not found
	Args      []string
	At        Place // of the command
	Env       map[string]Value
	Dir       string
	User      string // USER[:GROUP] that sudo or the like switches to; "" for that of the unit
	Container *Container
	Barrier   *Barrier // what kept the variables of the unit from etcd, other than a container
	Doubt     string   // why Args and Env may be incomplete
	Opaque    bool     // nothing but Doubt is known
}

// Barrier is a command that drops variables.
type Barrier struct {
	What, Mend string
	Only       string // the one variable that it drops; "" for all
	At         Place
}

// Follow returns the ways in which a service starts etcd, at least one. If it finds none, that one
// is opaque.
func Follow(service Service) []Start {
	r := &reader{read: service.Read, parsed: map[string]*syntax.File{}, deadline: time.Now().Add(maxTime)}
	if r.read == nil {
		r.read = boundedfile.Read
	}
	unit := newState(service)
	for _, command := range service.Before {
		if after := r.spawn(unit, command); len(after) == 1 {
			unit = after[0]
		}
	}
	r.starts, r.guesses = slices.DeleteFunc(r.starts, runsNow), slices.DeleteFunc(r.guesses, runsNow)
	r.spawn(unit, service.Command)
	switch {
	case r.steps > maxSteps:
		return []Start{{Opaque: true, Doubt: "its scripts have too many branches, or too much text, to follow"}}
	case len(r.starts) > 0:
		return r.starts
	case len(r.guesses) > 0:
		return r.guesses
	case r.problem != nil:
		return []Start{{Opaque: true, Doubt: r.problem.Error()}}
	}
	return []Start{{Opaque: true, Doubt: "no command that starts etcd was found in " + strings.Join(service.Command[:min(1, len(service.Command))], "")}}
}

// runsNow reports whether a start is more than the creation of a container for later.
func runsNow(s Start) bool { return s.Container == nil || s.Container.Verb != "create" }

// reader collects what it finds while it follows a service.
type reader struct {
	read     func(string) ([]byte, error)
	starts   []Start
	guesses  []Start // containers that may be etcd's, and count if nothing else is
	problem  error   // the first script that could not be read
	steps    int
	depth    int
	bytes    int
	deadline time.Time
	parsed   map[string]*syntax.File // by their text
}

// enter counts a step and a level of nesting. If it returns true, the caller must call leave.
func (r *reader) enter() bool {
	if r.depth >= maxDepth {
		r.giveUp()
	}
	if r.steps++; !r.spend(0) {
		return false
	}
	r.depth++
	return true
}

func (r *reader) leave() { r.depth-- }

func (r *reader) giveUp() { r.steps = maxSteps + 1 }
