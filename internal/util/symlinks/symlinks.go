// Package symlinks follows symbolic links, even to a place that this process cannot see.
package symlinks

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// MaxLinks is the number of links that Linux follows in one path.
const MaxLinks = 40

// Follow resolves an absolute path one name at a time, as the kernel does, and returns the result and the links on the
// way. Unlike filepath.EvalSymlinks, it follows a link whose target is missing, and takes a name that it cannot read
// for no link. root is the directory that stands for /, or "".
//
// It calls visit, unless that is nil, before it touches a name in a directory. The name is empty before a leading slash
// and after a repeated or final one. If visit returns an error, Follow returns it with the path of that name. After too
// many links, it returns ELOOP with the rest of the path unresolved.
func Follow(root, path string, visit func(dir, name string) error) (resolved string, links []string, err error) {
	at, rest := "/", strings.Split(path, "/")
	for len(rest) > 0 {
		name := rest[0]
		rest = rest[1:]
		next := filepath.Join(at, name)
		if visit != nil {
			if err := visit(at, name); err != nil {
				return next, links, err
			}
		}

		target, err := os.Readlink(root + next)
		if err != nil {
			at = next
			continue
		}
		if len(links) == MaxLinks {
			unresolved := filepath.Join(next, filepath.Join(rest...))
			return unresolved, links, &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
		}

		links = append(links, next)
		rest = append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			at = "/"
		}
	}
	return at, links, nil
}

// ResolveExisting follows the links in the part of a path that exists. Unlike Follow, it keeps a link whose target is
// missing, and accepts a relative path.
func ResolveExisting(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	path = filepath.Clean(path)
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(ResolveExisting(parent), filepath.Base(path))
	}
	return path
}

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
	resolved, _, _ := Follow(root, path, func(dir, name string) error {
		if slices.Contains(stops, filepath.Join(dir, name)) {
			return fs.SkipAll
		}
		return nil
	})
	return resolved
}
