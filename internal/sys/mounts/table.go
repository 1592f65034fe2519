// Package mounts reads the mount table and determines which mount points a directory depends on. Callers use it to
// distinguish a disk that is not mounted yet from a data directory that is really empty.
package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// Table is the mount table of a process. It is empty if it is not known.
type Table []mount

// mount is a line of /proc/PID/mountinfo, see proc_pid_mountinfo(5).
type mount struct {
	id, parent string
	device     string
	root       string // the directory of the file system that appears at point
	point      string
	fsType     string
}

// Own returns the table of this process.
func Own() Table { return read("/proc/self/mountinfo") }

// OfInit returns the table of PID 1, which lacks the mounts that systemd makes for a single unit.
func OfInit() Table { return read("/proc/1/mountinfo") }

func read(file string) Table {
	text, _ := os.ReadFile(file)
	return Parse(string(text))
}

// Parse reads the format of mountinfo. It skips malformed lines.
func Parse(text string) (t Table) {
	for line := range strings.Lines(text) {
		ofMount, ofFileSystem, found := strings.Cut(line, " - ")
		if f := strings.Split(ofMount, " "); found && len(f) >= 5 {
			fsType, _, _ := strings.Cut(ofFileSystem, " ")
			t = append(t, mount{f[0], f[1], f[2], unescape(f[3]), unescape(f[4]), fsType})
		}
	}
	return t
}

// unescape decodes the octal escapes of the kernel, such as \040 for a space.
func unescape(field string) string {
	parts := strings.Split(field, `\`)
	for i, part := range parts[1:] {
		if b, err := strconv.ParseUint(part[:min(3, len(part))], 8, 8); err == nil && len(part) >= 3 {
			parts[i+1] = string([]byte{byte(b)}) + part[3:]
		}
	}
	return strings.Join(parts, "")
}

// diskOf returns the mount that provides a path without symbolic links. It descends from the root as the kernel does, so a
// mount that a later one hides is ignored.
//
// Two kinds of mounts do not count as disks. An autofs mount is only a placeholder for a disk. A sandbox, such as that of
// ReadWritePaths=, binds a directory onto itself whether or not the disk is mounted.
func (t Table) diskOf(path string) (disk mount) {
	i := slices.IndexFunc(t, func(m mount) bool { return m.point == "/" && !t.hasParent(m) })
	disk = mount{point: "/"}
	if i >= 0 { // otherwise the root is no mount point, as in a chroot
		disk = t[i]
	}

	for at, steps := disk, 0; steps < len(t); steps++ {
		next, found := t.nextMount(at, path)
		if !found {
			break
		}
		ontoItself := next.device == at.device && next.root == at.inFileSystem(next.point)
		if !ontoItself && next.fsType != "autofs" {
			disk = next
		}
		at = next
	}

	return disk
}

func (t Table) hasParent(m mount) bool {
	return slices.ContainsFunc(t, func(other mount) bool { return other.id == m.parent && other.id != m.id })
}

// nextMount returns the first mount that a lookup of path enters from parent.
func (t Table) nextMount(parent mount, path string) (first mount, found bool) {
	for _, m := range t {
		belowChroot := parent.id == "" && !t.hasParent(m)
		isChild := m.parent == parent.id || belowChroot
		isOutermost := !found || len(m.point) <= len(first.point)
		if m.id != parent.id && isChild && within(path, m.point) && isOutermost {
			first = m
			found = true
		}
	}
	return first, found
}

// inFileSystem returns where a path below the mount point is within the file system.
func (m mount) inFileSystem(path string) string {
	return filepath.Join(m.root, strings.TrimPrefix(path, m.point))
}

// sourceOf returns the mount from which a directory was bound to make m.
func (t Table) sourceOf(m mount) (source mount, found bool) {
	source = m
	for _, other := range t {
		if other.device == m.device && other.root != source.root && within(source.root, other.root) {
			source = other
			found = true
		}
	}
	return source, found
}

// within reports whether a clean, absolute path is dir or lies below it.
func within(path, dir string) bool {
	return dir == "/" || path == dir || strings.HasPrefix(path, dir+"/")
}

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
		// The target of a link is missing while its disk is not mounted.
		resolved, links, _ := symlinks.Follow("", start, nil)
		for _, path := range append(links, resolved) {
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
