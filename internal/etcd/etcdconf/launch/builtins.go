package launch

import (
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// call simulates a simple command.
func (b block) call(s state, c *syntax.CallExpr) []state {
	words := b.fields(&s, c.Args)
	outer := s.vars
	for _, a := range c.Assigns {
		b.assign(&s, a, len(words) > 0)
	}

	if len(words) == 0 {
		return s.finish(unknownStatus)
	}

	after := b.invoke(s, words)
	for i := range after { // NAME=value before a command applies only to that command
		for _, a := range c.Assigns {
			if !b.spend(len(after[i].vars)) {
				return nil
			}
			after[i].unset(a.Name.Value)
			if v, set := outer[a.Name.Value]; set {
				after[i].vars[a.Name.Value] = v
			}
		}
	}

	return after
}

// invoke simulates a call of a function, a builtin or a program.
func (sim *simulator) invoke(s state, words []string) []state {
	name := words[0]
	args := words[1:]
	if f, defined := s.funcs[name]; defined {
		return sim.nested(s, args, func(s state) []state { return block{sim, f.file}.stmt(s, f.body) })
	}

	switch name {
	case "exec":
		return sim.exec(s, args)
	case ".", "source":
		return sim.source(s, args)
	case "eval":
		return sim.eval(s, strings.Join(args, " "))
	case "test":
		return s.finish(sim.testCommand(&s, args))
	case "[":
		return s.finish(sim.testCommand(&s, args[:max(0, len(args)-1)]))
	}

	if result, isBuiltin := s.builtin(name, args); isBuiltin {
		return s.finish(result)
	}

	return sim.spawn(s, words)
}

// builtin simulates a builtin that changes only the state of the shell.
func (s *state) builtin(name string, args []string) (result status, isBuiltin bool) {
	first := strings.Join(args[:min(1, len(args))], "")
	switch name {
	case ":", "true":
	case "false":
		return failed, true
	case "break", "continue", "return", "exit":
		s.flow = map[string]flow{"break": broke, "continue": continued, "return": returned, "exit": exited}[name]
		if first == "" {
			return s.status, true
		}
		return compare(first, "=", "0"), true
	case "cd":
		s.dir = s.abs(strings.Join(args[max(0, len(args)-1):], ""))
	case "set":
		s.options(args)
	case "shift":
		n, err := strconv.Atoi(first)
		if err != nil || n < 0 {
			n = 1
		}
		s.args = slices.Concat(s.args[:1], s.args[min(1+n, len(s.args)):])
	case "unset":
		s.unsetAll(args)
	case "read", "getopts":
		for _, arg := range filter.Keep(args, func(a string) bool { return syntax.ValidName(a) }) {
			_ = s.Set(arg, text(Unknown))
		}
		return unknownStatus, true
	default:
		return unknownStatus, false
	}

	return succeeded, true
}

func (s *state) unsetAll(names []string) {
	for _, name := range names {
		if !Known(name) {
			s.uncertainf("unsets variables that are known only at run time")
		}
		allDropped := s.barrier != nil && s.barrier.Only == ""
		if s.vars[name].inherited && !allDropped {
			s.barrier = &Barrier{What: "unset " + name, Fix: "remove it", Only: name, At: s.at}
		}
		s.unset(name)
	}
}

// options applies the arguments of the set builtin.
func (s *state) options(args []string) {
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			s.args = slices.Concat(s.args[:1], args[i+1:])
			return
		case !strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "+"):
			s.args = slices.Concat(s.args[:1], args[i:])
			return
		default:
			all := strings.Contains(arg, "a")
			if strings.HasSuffix(arg, "o") && i+1 < len(args) {
				i++
				all = all || args[i] == "allexport"
			}
			if all {
				s.allExport = arg[0] == '-'
			}
		}
	}
}

// declare simulates export, local, declare and readonly. A local variable is treated as a global one.
func (b block) declare(s state, c *syntax.DeclClause) []state {
	export := c.Variant.Value == "export"
	for _, a := range c.Args {
		if !b.spend(len(s.vars)) {
			return nil
		}
		switch {
		case !a.Naked:
			b.assign(&s, a, export)
		case a.Name != nil:
			s.declareWord(a.Name.Value, export)
		default:
			for _, word := range b.fields(&s, []*syntax.Word{a.Value}) {
				isExportOption := strings.HasPrefix(word, "-") && strings.Contains(word, "x")
				export = export || isExportOption
				s.declareWord(word, export)
			}
		}
	}

	return s.finish(succeeded)
}

func (s *state) declareWord(word string, export bool) {
	name, value, assigned := strings.Cut(word, "=")
	v := s.vars[name]
	switch {
	case !Known(name) || word == "-n":
		s.uncertainf("sets variables that are known only at run time")
	case !syntax.ValidName(name):
	case assigned:
		v.Variable = text(value)
		v.Exported = export
		_ = s.Set(name, v.Variable)
	case export:
		v.Exported = true
		s.vars = with(s.vars, name, v)
	}
}

// nested simulates a function or a sourced file. Both have their own arguments, and may use return.
func (sim *simulator) nested(s state, args []string, body func(state) []state) []state {
	outer := s.args
	s.args = slices.Concat(outer[:1], args)
	after := resume(body(s), returned)
	for i := range after {
		after[i].args = outer
	}
	return after
}

func (sim *simulator) source(s state, args []string) []state {
	if len(args) == 0 {
		return s.finish(failed)
	}

	content, err := sim.file(&s, args[0])
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.finish(failed)
	case err != nil || !Known(content):
		s.uncertainf("reads %s, whose content is unknown", printable(args[0]))
		return s.finish(unknownStatus)
	}

	file := s.abs(args[0])
	if args = args[1:]; len(args) == 0 {
		args = s.args[1:]
	}

	return sim.nested(s, args, func(s state) []state { return sim.script(s, content, file) })
}

func (sim *simulator) eval(s state, source string) []state {
	if !Known(source) {
		s.uncertainf("evaluates text that is known only at run time")
		return s.finish(unknownStatus)
	}
	return sim.script(s, source, "")
}

func (sim *simulator) exec(s state, args []string) []state {
	options, command := parseOptions(args, takesValue("-a"))
	if len(command) == 0 { // without a command, exec only redirects
		return s.finish(succeeded)
	}
	if options.has("-c") {
		s.drop("exec -c", "remove -c")
	}
	after := sim.spawn(s, command)
	for i := range after {
		after[i].flow = exited
	}
	return after
}
