package advice

import (
	"slices"
	"strings"
)

// Invocation completes the elastic-etcd commands in advice, for a host where they need flags to find etcd. The zero
// value changes nothing.
type Invocation struct {
	// Flags are the words to add, each as --NAME=VALUE.
	Flags []string
	// TakesFlags has an entry for each command, such as "recover plan". It is false if that command rejects Flags.
	TakesFlags map[string]bool
}

const program = "elastic-etcd "

// Files names what the operator has to copy to another host, so that a completed command works there.
func (i Invocation) Files() string {
	for _, flag := range i.Flags {
		if file, isPassword := strings.CutPrefix(flag, "--password-file="); isPassword {
			return "elastic-etcd and " + file
		}
	}
	return "elastic-etcd"
}

// Complete adds the flags that a command lacks.
func (i Invocation) Complete(a Advice) Advice {
	return a.withCommands(func(s *Step) {
		parts := splitCommands(s.Command)
		for n, part := range parts {
			parts[n] = i.completeCommand(part)
		}
		s.Command = strings.Join(parts, " && ")
	})
}

// CompleteForm is Complete for all advice in a form.
func (i Invocation) CompleteForm(f Form) Form {
	f.Message, f.Steps = i.Complete(f.Message), i.CompleteAll(f.Steps)
	return f
}

// CompleteAll is Complete for a list.
func (i Invocation) CompleteAll(all []Advice) []Advice {
	all = slices.Clone(all)
	for n := range all {
		all[n] = i.Complete(all[n])
	}
	return all
}

func (i Invocation) completeCommand(line string) string {
	args, isOurs := strings.CutPrefix(line, program)
	name := ""
	for command := range i.TakesFlags {
		if len(command) > len(name) && strings.HasPrefix(args+" ", command+" ") {
			name = command
		}
	}

	words := strings.Fields(args)
	if !isOurs || !i.TakesFlags[name] || slices.Contains(words, "--help") {
		return line
	}

	isPresent := func(flag string) bool {
		prefix, _, _ := strings.Cut(flag, "=")
		return slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word+"=", prefix+"=") })
	}
	missing := slices.DeleteFunc(slices.Clone(i.Flags), isPresent)
	return program + string(Args(slices.Concat(strings.Fields(name), missing)...)) + args[len(name):]
}

// splitCommands divides a line at each && that is not inside an argument. Arguments are in single quotes.
func splitCommands(line string) (commands []string) {
	isQuoted := false
	start := 0
	for n := 0; n < len(line); n++ {
		switch {
		case line[n] == '\\' && !isQuoted:
			n++
		case line[n] == '\'':
			isQuoted = !isQuoted
		case !isQuoted && strings.HasPrefix(line[n:], " && "):
			commands = append(commands, line[start:n])
			start = n + len(" && ")
		}
	}
	return append(commands, line[start:])
}
