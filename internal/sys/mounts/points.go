package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Points returns the mount points on which absolute paths depend, apart from the root. A path depends on its own file
// system, on the file systems of the symbolic links that lead to it, and on the source of a bind mount. The paths need
// not exist.
func (t Table) Points(paths ...string) (points []string) {
	for _, l := range t.locations(paths) {
		if l.point != "/" {
			points = append(points, l.point)
		}
	}
	slices.Sort(points)
	return slices.Compact(points)
}

// Missing takes the mount points from an earlier call of Points. It returns a mount point that the paths still lead
// through, but at which nothing is mounted now. It returns "" if there is none.
func (t Table) Missing(points []string, paths ...string) string {
	if len(t) == 0 {
		return ""
	}
	for _, l := range t.locations(paths) {
		for _, point := range points {
			if within(l.path, point) && !within(l.point, point) {
				return point
			}
		}
	}
	return ""
}

// location is a path with the mount point of its disk.
type location struct{ path, point string }

func (t Table) locations(paths []string) (all []location) {
	for _, start := range paths {
		for _, path := range followLinks(start) {
			disk := t.diskOf(path)
			all = append(all, location{path, disk.point})
			// A bind mount succeeds even if its source disk is not mounted yet, and then shows the empty mount point.
			if source, bound := t.sourceOf(disk); bound && disk.point != "/" {
				all = append(all, location{filepath.Join(source.point, strings.TrimPrefix(disk.inFileSystem(path), source.root)), source.point})
			}
		}
	}
	return all
}

// maxLinks is the kernel's limit for one lookup.
const maxLinks = 40

// followLinks returns the symbolic links in a path, followed by the resolved path. Unlike filepath.EvalSymlinks, it
// follows a link whose target is missing, which is the case while the target's disk is not mounted.
func followLinks(path string) (visited []string) {
	done, rest := "/", strings.Split(path, "/")
	for len(rest) > 0 {
		next := filepath.Join(done, rest[0])
		rest = rest[1:]
		target, err := os.Readlink(next)
		if err != nil || len(visited) == maxLinks {
			done = next
			continue
		}
		visited, rest = append(visited, next), append(strings.Split(target, "/"), rest...)
		if filepath.IsAbs(target) {
			done = "/"
		}
	}
	return append(visited, done)
}
