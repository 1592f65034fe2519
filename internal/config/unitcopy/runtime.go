package unitcopy

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// UpdateRuntime copies the units that a host lacks to /run, and removes the copies there that it no longer needs.
func UpdateRuntime(root, binary string) (changed bool, err error) {
	hasPackage := Plan{root: root}.hasPackage()
	if !hasPackage && !CanRun(binary) {
		return false, fmt.Errorf("a unit cannot run %q", binary)
	}

	for _, name := range names() {
		path := filepath.Join(root, runtimeDir, name)
		found := inspect(path)
		isNeeded := !hasPackage && inspect(filepath.Join(root, Dir, name)).state != unedited
		isOutdated := func() bool { return found.state == unedited && found.checksum != checksumOf(unitText(name, binary)) }

		switch {
		case !isNeeded && found.state == unedited:
			err = atomicfile.Remove(path)
		case isNeeded && (found.state == missing || isOutdated()):
			_, err = atomicfile.Write(path, withHeader(unitText(name, binary)), 0o644)
		default:
			continue
		}

		if err != nil {
			return true, err
		}
		changed = true
	}
	return changed, nil
}

// InRuntime returns the paths of the copies that UpdateRuntime has written.
func InRuntime(root string) (paths []string) {
	for _, name := range names() {
		paths = append(paths, filepath.Join(runtimeDir, name))
	}
	return filter.Keep(paths, func(path string) bool { return inspect(root+path).state == unedited })
}

// Find returns the path from which systemd loads a unit, or that in /run if it has none.
func Find(root, name string) string {
	for _, dir := range slices.Concat([]string{Dir, runtimeDir}, packageDirs) {
		if path := filepath.Join(dir, name); !fspath.IsMissing(root + path) {
			return path
		}
	}
	return filepath.Join(runtimeDir, name)
}

// isTakenInRuntime reports whether the operator has put a file or a mask into /run, which a copy in Dir would override.
func isTakenInRuntime(root, name string) bool {
	found := inspect(filepath.Join(root, runtimeDir, name))
	return found.state == foreign || found.state == edited
}
