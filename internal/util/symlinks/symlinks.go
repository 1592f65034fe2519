// Package symlinks follows symbolic links, even to a place that this process cannot see.
package symlinks

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxLinks is the limit of Linux.
const maxLinks = 40

// LeadsThrough reports whether the way to an absolute path enters one of the directories, so that hiding them would
// hide the path. root is the directory that stands for /, or "". It does not look into the avoided directories.
func LeadsThrough(root, path string, dirs, avoided []string) bool {
	targets := slices.Clone(dirs)
	for _, dir := range dirs { // as on Fedora CoreOS, where /home is a link to /var/home
		targets = append(targets, walk(root, dir, avoided))
	}
	return filepath.IsAbs(path) && slices.Contains(targets, walk(root, path, slices.Concat(targets, avoided)))
}

// Enters is like LeadsThrough for directories that are no links, and never touches them.
func Enters(root, path string, dirs []string) bool {
	return len(dirs) > 0 && slices.Contains(dirs, walk(root, path, dirs))
}

// walk resolves a path as far as it can be read. It ends early at one of the stops, and does not look at that.
func walk(root, path string, stops []string) string {
	at, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(at, rest[0])
		rest = rest[1:]
		if slices.Contains(stops, next) {
			return next
		}

		target, err := os.Readlink(root + next)
		if err != nil || links == maxLinks {
			at = next
			continue
		}

		links++
		rest = append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			at = "/"
		}
	}
	return at
}
