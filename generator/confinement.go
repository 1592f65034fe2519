package generator

// The prefix + lifts most of a unit's sandbox, but not its root directory, its temporary file systems or its bind mounts.

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// hidesProgram reports whether a temporary file system at any of these paths takes away what elastic-etcd needs to run:
// its binary, a shell, or systemd's socket.
func hidesProgram(emptied []string, binary string) bool {
	return slices.ContainsFunc(emptied, func(dir string) bool {
		isHidden := func(path string) bool { return isAtOrBelow(path, dir) }
		return slices.ContainsFunc([]string{binary, "/bin/sh", "/usr/bin/sh", "/run/systemd/private"}, isHidden)
	})
}

func isAtOrBelow(path, dir string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}

// MayLack reports whether the unit's commands may be unable to run this binary of the host.
func (e Execution) MayLack(binary string) bool { return e.OwnRoot || hidesProgram(e.Emptied, binary) }

// mayLackIn is Execution.MayLack for a unit with these files.
func mayLackIn(texts [][]byte, binary string) bool {
	var emptied []string
	for word := range strings.FieldsSeq(strings.Join(valuesOf("TemporaryFileSystem", texts), " ")) {
		dir, _, _ := strings.Cut(strings.Trim(word, `"'`), ":")
		emptied = append(emptied, dir)
	}
	hasOwnRoot := len(valuesOf("RootDirectory", texts))+len(valuesOf("RootImage", texts)) > 0
	return hasOwnRoot || hidesProgram(emptied, binary)
}

// Shares reports whether the unit sees the host's directory at this path. The innermost mount decides.
func (e Execution) Shares(dir string) bool {
	for ; ; dir = filepath.Dir(dir) {
		switch {
		case slices.Contains(e.Bound, dir) || slices.Contains(e.Managed, dir):
			return true
		case slices.Contains(e.Mounted, dir):
			return false
		case dir == filepath.Dir(dir):
			return !e.OwnRoot
		}
	}
}

// dirSetting matches etcd's data-dir or wal-dir as a variable or a flag, if it is a plain path.
var dirSetting = lazyregexp.New(`(?:\bETCD_(DATA|WAL)_DIR=|\s["']?--?(data|wal)-dir["']?[= ]+)["']?(/[\w./@+-]+)(?:["'\s]|$)`)

// walDirIn returns the WAL directory that a unit with these files sets for etcd, or "" if that is not plain to see.
func (h Host) walDirIn(name string, texts [][]byte) string {
	lines := expandAll(valuesOf("Environment", texts), name)
	for _, file := range expandAll(valuesOf("EnvironmentFile", texts), name) {
		lines = append(lines, h.settingsAt(strings.TrimPrefix(file, "-"))...)
	}
	lines = append(lines, expandAll(valuesOf("ExecStart", texts), name)...)

	dirs := map[string]string{}
	for _, match := range dirSetting().FindAllStringSubmatch(comment().ReplaceAllString(strings.Join(lines, "\n"), ""), -1) {
		dirs[strings.ToLower(match[1]+match[2])] = match[3]
	}
	if dirs["wal"] != "" || dirs["data"] == "" {
		return dirs["wal"]
	}
	return filepath.Join(dirs["data"], "member", "wal")
}

// hasOnlyRootsVariables reports whether no other user can set a variable for a unit with these files.
func hasOnlyRootsVariables(name string, texts [][]byte) bool {
	return !slices.ContainsFunc(expandAll(valuesOf("EnvironmentFile", texts), name), func(file string) bool {
		file = strings.TrimPrefix(file, "-")
		return !isAtOrBelow(file, "/etc") || checkTrusted(file) != nil // another disk may be missing at boot
	})
}
