package launch

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// status is the exit status of a command.
type status int

const (
	succeeded status = iota
	failed
	unknownStatus // the status is known only at run time
)

func statusOf(ok bool) status {
	if ok {
		return succeeded
	}
	return failed
}

func (s status) not() status { return [...]status{failed, succeeded, unknownStatus}[s] }

// flow says why the next statements are skipped.
type flow int

const (
	running flow = iota
	continued
	broke
	returned
	exited
)

// state is the state of a process on one branch of a script. Branches share its maps, so a change must copy a map
// instead of modifying it.
type state struct {
	vars        map[string]variable
	funcs       map[string]function
	args        []string // the positional parameters, starting with $0
	dir, user   string
	allExport   bool
	container   *Container
	barrier     *Barrier
	uncertainty string
	at          Place
	in          string // standard input
	flow        flow
	effects

	needsEnvCommand bool
}

// effects are the results of a process that its parent can observe.
type effects struct {
	status  status
	out     string            // standard output, if captured
	capture bool              // something reads the output
	written map[string]string // files
	created bool              // a container for etcd was created
}

type variable struct {
	expand.Variable
	at        Place
	inherited bool
}

type function struct {
	body *syntax.Stmt
	file string
}

func newState(service Service) state {
	s := state{vars: map[string]variable{}, dir: cmp.Or(service.Dir, "/"), in: Unknown}
	for name, value := range service.Env {
		s.vars[name] = variable{Variable: exported(value), inherited: true}
	}
	return s
}

func text(value string) expand.Variable {
	return expand.Variable{Set: true, Kind: expand.String, Str: value}
}

func exported(value string) expand.Variable {
	v := text(value)
	v.Exported = true
	return v
}

// with returns a copy of m with one more entry.
func with[V any](m map[string]V, key string, value V) map[string]V {
	changed := make(map[string]V, len(m)+1)
	maps.Copy(changed, m)
	changed[key] = value
	return changed
}

// Get implements expand.Environ.
func (s *state) Get(name string) expand.Variable {
	if v, set := s.vars[name]; set {
		return v.Variable
	}

	params := s.args[min(1, len(s.args)):]
	switch name {
	case "@", "*":
		return expand.Variable{Set: true, Kind: expand.Indexed, List: append([]string{}, params...)}
	case "#":
		return text(strconv.Itoa(len(params)))
	case "?", "$", "!", "RANDOM", "UID", "EUID":
		return text(Unknown)
	case "PWD":
		return text(s.dir)
	case "HOSTNAME":
		return text(s.hostname())
	case "BASH_SOURCE":
		return text(s.at.File)
	}

	if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(s.args) {
		return text(s.args[i])
	}

	return expand.Variable{}
}

// Each implements expand.Environ.
func (s *state) Each(yield func(string, expand.Variable) bool) {
	for _, name := range slices.Sorted(maps.Keys(s.vars)) {
		if !yield(name, s.vars[name].Variable) {
			return
		}
	}
}

// Set implements expand.WriteEnviron. A variable that came from the environment stays exported.
func (s *state) Set(name string, v expand.Variable) error {
	if len(v.Str) > maxValue || len(v.List) > maxWords {
		v.Kind = expand.String
		v.Str = Unknown
		v.List = nil
	}
	v.Exported = v.Exported || s.allExport || s.vars[name].Exported
	s.vars = with(s.vars, name, variable{Variable: v, at: s.at})
	return nil
}

func (s *state) unset(name string) {
	s.vars = maps.Clone(s.vars)
	delete(s.vars, name)
}

// environ returns the variables that a child gets.
func (s *state) environ() map[string]variable {
	env := maps.Clone(s.vars)
	maps.DeleteFunc(env, func(_ string, v variable) bool { return !v.Exported || v.Kind != expand.String })
	return env
}

// drop removes all variables except those in keep, and records the command as a Barrier.
func (s *state) drop(what, fix string, keep ...string) {
	s.vars = maps.Clone(s.vars)
	maps.DeleteFunc(s.vars, func(name string, _ variable) bool { return !slices.Contains(keep, name) })
	s.barrier = &Barrier{What: what, Fix: fix, At: s.at}
}

// uncertainf records why the state may be inaccurate. Only the first reason is kept.
func (s *state) uncertainf(format string, a ...any) {
	s.uncertainty = cmp.Or(s.uncertainty, s.at.String()+" "+fmt.Sprintf(format, a...))
}

func (s *state) print(output string) {
	if s.capture && len(s.out) < maxValue {
		s.out += output
	}
}

func (s *state) hostname() string {
	name, err := os.Hostname()
	if err != nil || s.container != nil {
		return Unknown
	}
	return name
}

func (s *state) abs(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(s.dir, path)
}

// finish returns s, with this exit status, as the only outcome of a command.
func (s state) finish(result status) []state {
	s.status = result
	return []state{s}
}

// file returns the content of a file as the process would see it.
func (sim *simulator) file(s *state, path string) (string, error) {
	path = s.abs(path)
	if !sim.spend(len(path) + len(s.written[path])) {
		return "", errTooComplex
	}

	if content, found := s.written[path]; found {
		return content, nil
	}

	onHost, visible := s.container.HostPath(path)
	if !visible || !Known(onHost) {
		return "", fmt.Errorf("the content of %s is unknown", printable(path))
	}

	if info, err := os.Stat(onHost); err == nil && !info.Mode().IsRegular() { // reading a pipe would consume its content
		return "", &fs.PathError{Op: "read", Path: onHost, Err: fs.ErrInvalid}
	}

	content, err := sim.read(onHost)
	sim.spend(len(content))
	return string(content), err
}

// each applies step to all states that are still running, and merges branches whose resulting states are equal.
func (sim *simulator) each(states []state, step func(state) []state) []state {
	var merged []state
	for _, s := range states {
		if !sim.spend(0) {
			return nil
		}
		next := []state{s}
		if s.flow == running {
			next = step(s)
		}
		for _, n := range next {
			merged = merge(merged, n)
		}
	}

	if len(merged) > maxStates {
		sim.giveUp()
		return nil
	}

	return merged
}

// merge adds s to the states, unless one of them differs from it only in its exit status or its line. If the two
// statuses differ, that state's status becomes unknown.
func merge(states []state, s state) []state {
	for i, other := range states {
		other.status, other.at = s.status, s.at
		if reflect.DeepEqual(other, s) {
			if states[i].status != s.status {
				states[i].status = unknownStatus
			}
			return states
		}
	}
	return append(states, s)
}

// inChild runs step in a child process, of which s sees only the effects.
func (sim *simulator) inChild(s state, step func(state) []state) []state {
	var after []state
	for _, child := range step(s) {
		s.effects = child.effects
		after = merge(after, s)
	}
	return after
}
