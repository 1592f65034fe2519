package generator

import "slices"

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

// OnlyRoots returns a copy of the unit with only the trusted environment files: those that no user other than root can
// modify.
func (u Unit) OnlyRoots() Unit { return u.withTrustedFiles() }

// Expand returns the words to which systemd expands one word of a command.
func (p Process) Expand(word string) []string { return Unit{Command: []string{word}}.words(p.Environ) }

// Split splits a text into words. Quotes protect white space, and a backslash protects the next character.
func Split(text string) []string { return split(text) }

// CheckComments returns an error if versions of systemd read etcd's settings differently from the
// unit's environment files.
func (u Unit) CheckComments(ownFile string) error { return u.checkComments(ownFile) }
