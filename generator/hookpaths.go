package generator

// The timers use an edited line of a hook from the next reload on, but the hook leaves its settings only at a start. So the
// generator reads the paths from the unit's files too, or the sandboxes would keep the timers out of them until then.

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// withEditedPaths returns the settings of a hook with the paths that its unit, which has these files, names now.
func (h Host) withEditedPaths(r hookstate.Request, texts [][]byte) hookstate.Request {
	if r.Unit == "" {
		return r
	}

	r = withPathsOf(r, r.Unit, preludeIn(texts), texts)
	for _, needed := range h.neededServices(r.Unit, texts) {
		if commands := h.oneshotCommands(needed); slices.ContainsFunc(commands, applyLine().MatchString) {
			file, _ := h.findUnitFile(needed, nil) // it has just been read
			r = withPathsOf(r, needed, commands, h.unitTexts(needed, file))
		}
	}
	return r
}

func withPathsOf(r hookstate.Request, unit string, commands []string, texts [][]byte) hookstate.Request {
	for _, assignment := range Split(strings.Join(expandAll(valuesOf("Environment", texts), unit), " ")) {
		if name, path, _ := strings.Cut(assignment, "="); strings.HasPrefix(name, environ.Prefix) && isPlainPath(path) {
			r.Environment = slices.Insert(r.Environment, 0, assignment)
		}
	}

	for _, command := range expandAll(commands, unit) {
		if applyLine().MatchString(command) && isForUnit(command, r.Unit) {
			r.Flags = append(pathFlags(Split(command)), r.Flags...)
		}
	}
	return r
}

// pathFlags returns the flags among some words whose values are paths, as variables.
func pathFlags(words []string) (variables environ.Vars) {
	for i, word := range words {
		flag, path, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if !hasValue && i+1 < len(words) {
			path = words[i+1]
		}
		if strings.HasPrefix(word, "-") && isPlainPath(path) {
			variables = append(variables, environ.OfFlag(flag)+"="+path)
		}
	}
	return variables
}

// isPlainPath is false for a path that only the start can expand or read.
func isPlainPath(path string) bool {
	isBelow := func(dir string) bool { return strings.HasPrefix(path, dir) }
	isOfStart := slices.ContainsFunc([]string{"/run/credentials/", "/dev/", "/proc/"}, isBelow)
	return filepath.IsAbs(path) && !strings.Contains(path, "$") && !isOfStart
}
