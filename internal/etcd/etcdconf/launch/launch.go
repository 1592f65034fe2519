// Package launch determines the arguments and environment variables with which a unit's command eventually starts
// etcd. To do so, it simulates the shells, scripts, sudo and container engines in between. It only reads files,
// and never runs anything. If a condition in a script cannot be evaluated, it simulates both branches. Package
// etcdconf turns the result into etcd's settings.
//
// A state is one process on one branch of a script. A function that simulates a command takes a state, and returns all
// states that may result from it. Whenever a branch reaches a program that is etcd, the simulator records a Start.
package launch

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// Unknown is a placeholder for a part of a value that is known only at run time, such as the output of curl.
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
	// CanAddEnvCommand reports whether the caller can put env into Command, to get the variables past sudo-rs.
	CanAddEnvCommand func() bool
}

// Place is a line in a file. The zero value means the unit's ExecStart=.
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
	Inherited bool // the value is still the one that the unit has set
}

// Start is one way in which the service may start etcd.
type Start struct {
	Program     string // on the host; "" in a container, or if it is not found
	Args        []string
	At          Place // the location of the command
	Env         map[string]Value
	Dir         string
	User        string // the USER[:GROUP] that sudo or a similar program switches to; "" for the unit's user
	Container   *Container
	Barrier     *Barrier // the command, other than a container, that drops the unit's variables before etcd gets them
	Uncertainty string   // why Args and Env may be incomplete
	Opaque      bool     // the start could not be analyzed, and Uncertainty says why

	NeedsEnvCommand bool // Env is right only if the caller does what Service.CanAddEnvCommand offers
}

// Barrier is a command that drops environment variables. The field What names the command, and Fix tells the
// operator how to change it.
type Barrier struct {
	What, Fix string
	Only      string // the one variable that it drops; "" for all
	At        Place
}

// Simulate returns the ways in which a service may start etcd. If it finds none, it returns a single Start that is
// Opaque.
func Simulate(service Service) []Start {
	r := &simulator{read: service.Read, parsed: map[string]*syntax.File{}, deadline: time.Now().Add(maxTime)}
	r.canAddEnvCommand = service.CanAddEnvCommand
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
		return []Start{{Opaque: true, Uncertainty: "its scripts have too many branches, or too much text, to be analyzed"}}
	case len(r.starts) > 0:
		return r.starts
	case len(r.guesses) > 0:
		return r.guesses
	case r.problem != nil:
		return []Start{{Opaque: true, Uncertainty: r.problem.Error()}}
	}

	return []Start{{Opaque: true, Uncertainty: "no command that starts etcd was found in " + strings.Join(service.Command[:min(1, len(service.Command))], "")}}
}

// runsNow reports whether a start runs etcd immediately, rather than creating a container that is started later.
func runsNow(s Start) bool { return s.Container == nil || s.Container.Verb != "create" }

// simulator collects the results while a service is simulated.
type simulator struct {
	read     func(string) ([]byte, error)
	starts   []Start
	guesses  []Start // containers that may run etcd; used only if no start is found
	problem  error   // the error for the first script that could not be read
	steps    int
	depth    int
	bytes    int
	deadline time.Time
	parsed   map[string]*syntax.File // parsed scripts, keyed by their text

	canAddEnvCommand func() bool
}

// enter counts a step and a level of nesting. If it returns true, the caller must call leave.
func (sim *simulator) enter() bool {
	if sim.depth >= maxDepth {
		sim.giveUp()
	}
	sim.steps++
	if !sim.spend(0) {
		return false
	}
	sim.depth++
	return true
}

func (sim *simulator) leave() { sim.depth-- }

func (sim *simulator) giveUp() { sim.steps = maxSteps + 1 }
