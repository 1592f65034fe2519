package generator

// If the operator edits a path in the line of a hook, the timers use the new path from the next reload on. But the hook
// saves its settings for the generator only at a start of etcd. Until then, the sandboxes of the timers would deny
// access to the new path. So the generator also reads the paths from the unit's files.

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// withEditedPaths returns the settings of a hook with the paths that its unit, which has these files, names now.
func (h Host) withEditedPaths(in hookstate.GeneratorInput, texts [][]byte) hookstate.GeneratorInput {
	if in.Unit == "" {
		return in
	}

	in = withPathsOf(in, in.Unit, preludeIn(texts), texts)
	for _, needed := range h.neededServices(in.Unit, texts) {
		if commands := h.oneshotCommands(needed); slices.ContainsFunc(commands, applyLine().MatchString) {
			file, _ := h.findUnitFile(needed, nil) // it has just been read
			in = withPathsOf(in, needed, commands, h.unitTexts(needed, file))
		}
	}
	return in
}

// withPathsOf adds the paths in the Environment= lines and the commands of one unit. They go first, so they take
// precedence.
func withPathsOf(in hookstate.GeneratorInput, unit string, commands []string, texts [][]byte) hookstate.GeneratorInput {
	for _, assignment := range Split(strings.Join(expandAll(valuesOf("Environment", texts), unit), " ")) {
		if name, path, _ := strings.Cut(assignment, "="); strings.HasPrefix(name, environ.Prefix) && isPlainPath(path) {
			in.Environment = slices.Insert(in.Environment, 0, assignment)
		}
	}

	for _, command := range expandAll(commands, unit) {
		if applyLine().MatchString(command) && isForUnit(command, in.Unit) {
			in.Flags = append(pathFlags(Split(command)), in.Flags...)
		}
	}
	return in
}

// pathFlags returns the flags among some words whose values are paths, as variables. The last flag comes first,
// because apply uses the last value of a repeated flag, and a lookup in environ.Vars finds the first.
func pathFlags(words []string) (variables environ.Vars) {
	for i, word := range words {
		flag, path, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if !hasValue && i+1 < len(words) {
			path = words[i+1]
		}
		if strings.HasPrefix(word, "-") && isPlainPath(path) {
			variables = slices.Insert(variables, 0, environ.OfFlag(flag)+"="+path)
		}
	}
	return variables
}

// isPlainPath is false for a path that only the start can expand or read.
func isPlainPath(path string) bool {
	hasPrefix := func(dir string) bool { return strings.HasPrefix(path, dir) }
	isOfStart := slices.ContainsFunc([]string{"/run/credentials/", "/dev/", "/proc/"}, hasPrefix)
	return filepath.IsAbs(path) && !strings.Contains(path, "$") && !isOfStart
}
