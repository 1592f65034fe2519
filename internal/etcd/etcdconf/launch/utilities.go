package launch

import (
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
)

// utility returns the output of a common utility that scripts use to find their files or to pass variables on.
// known is false for any other program or usage.
func (sim *simulator) utility(s *state, name string, args []string) (output string, known bool) {
	options, operands := parseOptions(args, takesValue())
	last := strings.Join(operands[max(0, len(operands)-1):], "")
	switch name {
	case "echo":
		return strings.Join(args, " ") + "\n", true
	case "printenv":
		return s.listing(), len(args) == 0
	case "cat", "sort":
		return sim.input(s, operands), true
	case "grep", "egrep":
		if len(operands) > 0 {
			return grep(sim.input(s, operands[1:]), operands[0], options), true
		}
	case "cut":
		return firstFields(s.in), slices.Contains([]string{"-d=-f1", "-f1-d="}, strings.Join(args, ""))
	case "xargs":
		return strings.Join(strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(s.in)), " ") + "\n", len(args) == 0
	case "dirname":
		return filepath.Dir(last) + "\n", Known(last)
	case "readlink", "realpath":
		path, err := filepath.EvalSymlinks(s.abs(last))
		return path + "\n", err == nil
	case "pwd":
		return s.dir + "\n", true
	case "mktemp":
		return "/tmp/" + Unknown + s.at.String() + "\n", true
	case "which", "command":
		return s.lookPath(last) + "\n", s.lookPath(last) != ""
	case "hostname", "uname":
		return s.hostnameBy(strings.Join(append([]string{name}, args...), " ")) + "\n", true
	case "id":
		u, err := user.Lookup(last)
		if err == nil && options.has("-u") {
			return u.Uid + "\n", true
		}
	}

	return "", false
}

func (s *state) hostnameBy(command string) string {
	switch command {
	case "hostname", "uname -n":
		return s.hostname()
	case "hostname -s":
		short, _, _ := strings.Cut(s.hostname(), ".")
		return short
	}
	return Unknown
}

// listing returns the output of env.
func (s *state) listing() string {
	var b strings.Builder
	s.Each(func(name string, v expand.Variable) bool {
		b.WriteString(name + "=" + v.Str + "\n")
		return true
	})
	return b.String()
}

// input returns the content of the files, or the standard input if there are no files.
func (sim *simulator) input(s *state, files []string) string {
	if len(files) == 0 {
		return s.in
	}
	var b strings.Builder
	for _, file := range files {
		b.WriteString(sim.content(s, file))
	}
	return b.String()
}

func grep(input, expr string, o options) string {
	re, err := compile(expr, input)
	if err != nil || !Known(expr) || strings.Contains(expr, `\|`) || len(o.values("-v", "-E", "-e", "-h", "-s")) < len(o) {
		return Unknown + "\n"
	}
	var b strings.Builder
	for line := range strings.Lines(input) {
		if strings.HasPrefix(line, Unknown) || re.MatchString(strings.TrimSuffix(line, "\n")) != o.has("-v") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// firstFields returns the names of the variables in a listing.
func firstFields(listing string) string {
	var b strings.Builder
	for line := range strings.Lines(listing) {
		name, _, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		b.WriteString(name + "\n")
	}
	return b.String()
}
