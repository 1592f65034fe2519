package generator

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Process is what systemd would start for a unit.
type Process struct {
	Words   []string          // the command, with its variables expanded
	Environ map[string]string // its variables
	Files   map[string]string // maps each variable that an EnvironmentFile= sets to that file
}

// Process returns what systemd would start if the unit did not have the environment files in ownFiles, which are those
// that elastic-etcd writes.
func (u Unit) Process(ownFiles ...string) Process {
	u.EnvironmentFiles = slices.DeleteFunc(slices.Clone(u.EnvironmentFiles), func(file string) bool { return slices.Contains(ownFiles, file) })
	p := Process{Environ: u.environment(""), Files: map[string]string{}}
	for _, file := range u.files("") {
		for name := range readEnvFile(file, u.joinsComments) {
			p.Files[name] = file
		}
	}
	p.Words = u.words(p.Environ)
	return p
}

// Expand returns the words to which systemd expands one word of a command.
func (p Process) Expand(word string) []string { return Unit{Command: []string{word}}.words(p.Environ) }

// Program returns the path of the etcd that the unit starts, or "" if the path is unknown or is a bare
// name to be looked up in PATH. It recognizes a start through env, and through a shell that runs a single
// command, such as bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd" in Fedora's unit.
func (u Unit) Program() string {
	if len(u.Command) == 0 {
		return ""
	}
	program := u.Command[0]
	if etcd, found := firstEtcd(u.wrappedCommand()); found {
		program = etcd
	}
	if !filepath.IsAbs(program) {
		return ""
	}
	return program
}

// wrappedCommand returns the words of the command that ExecStart= runs through a shell or env. It returns
// nil if there is no such wrapper, or if the shell may run several commands.
func (u Unit) wrappedCommand() []string {
	if len(u.Command) == 0 {
		return nil
	}
	switch name := filepath.Base(u.Command[0]); {
	case name == "env":
		return u.Command[1:]
	case slices.Contains([]string{"sh", "bash", "dash"}, name) && len(u.Command) == 3 && u.Command[1] == "-c" && !strings.ContainsAny(u.Command[2], ";|&\n`"):
		return strings.Fields(u.Command[2])
	}
	return nil
}

// assignment matches a word of the form NAME=value. Commands are split at white space, so the value cannot contain any.
var assignment = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*=([^()"']*|\$\([^()"']*\))$`)

func firstEtcd(words []string) (etcd string, found bool) {
	for _, word := range words {
		if word == "exec" || assignment().MatchString(word) {
			continue
		}
		return word, slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(word))
	}
	return "", false
}
