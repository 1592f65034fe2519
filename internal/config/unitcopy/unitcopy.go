// Package unitcopy installs the units of elastic-etcd on a host that has only the binary. It copies the embedded units
// to /etc/systemd/system, or for a hook to /run/systemd/system, with the path of the binary.
//
// The first line of a copy has the checksum of the rest. Only a file that still matches its checksum is ever updated or
// removed. So the administrator's edits and masks stay, and so do the units that Ignition or a playbook has written.
//
// A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit. It copies the units again
// after each boot, because /etc may be read-only.
package unitcopy

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// Dir is the directory of the copies. /usr may be read-only.
const Dir = "/etc/systemd/system"

const runtimeDir = "/run/systemd/system"

// packageDirs are the directories in which a package or a system extension installs units.
var packageDirs = []string{"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// Plan has the changes that bring the units of a host up to date. Its names are relative to Dir.
type Plan struct {
	Write    []string // the copies that are missing or outdated
	Remove   []string // the copies that override the units of a package
	Warnings []advice.Advice

	root, binary string
}

// Prepare compares the units below a root directory with those for a binary, and changes nothing. If binary is empty,
// because systemd could not run this program, the plan writes no unit.
func Prepare(root, binary string) Plan {
	p := Plan{root: root, binary: binary}
	// The units of a package belong to its binary, so units of another release are not added to them.
	mayWrite := binary != "" && !p.hasPackage()

	for _, name := range names() {
		path := filepath.Join(Dir, name)
		found := inspect(root + path)
		packaged := p.packaged(name)
		isOutdated := mayWrite && found.checksum != checksumOf(unitText(name, binary))

		switch {
		case found.state == unedited && packaged != "":
			p.Remove = append(p.Remove, name)
		case found.state == edited && packaged != "":
			p.warnf("%s was edited, and overrides %s: move your changes to a drop-in, and delete it", path, packaged)
		case found.state == edited && isOutdated:
			p.warnf("%s was edited, so it is not updated: "+
				"move your changes to a drop-in, delete it, and run this command again", path)
		case found.state == unedited && isOutdated:
			p.Write = append(p.Write, name)
		case found.state == missing && mayWrite && packaged == "" && !isTakenInRuntime(root, name):
			p.Write = append(p.Write, name)
		}
	}

	return p
}

func (p *Plan) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, advice.Of(format, args...))
}

func (p Plan) hasPackage() bool { return p.packaged("elastic-etcd-maintain.timer") != "" }

// packaged returns the path of the package's file with this name, or "".
func (p Plan) packaged(name string) string {
	for _, dir := range packageDirs {
		if path := filepath.Join(dir, name); !fspath.IsMissing(p.root + path) {
			return path
		}
	}
	return ""
}

// IsEmpty reports whether the plan changes nothing.
func (p Plan) IsEmpty() bool { return len(p.Write) == 0 && len(p.Remove) == 0 }

// Writes reports whether the plan writes a unit.
func (p Plan) Writes(unit string) bool { return slices.Contains(p.Write, unit) }

// Paths returns the paths of the copies with these names.
func Paths(names []string) (paths []string) {
	for _, name := range names {
		paths = append(paths, filepath.Join(Dir, name))
	}
	return paths
}

// Apply makes the changes. The caller reloads systemd. After a failure, a new plan has the rest.
func (p Plan) Apply() error {
	for _, name := range p.Write {
		content := withHeader(unitText(name, p.binary))
		if _, err := atomicfile.Write(filepath.Join(p.root, Dir, name), content, 0o644); err != nil {
			return err
		}
	}

	for _, name := range p.Remove {
		if err := p.enablePackaged(name); err != nil {
			return err
		}
		if err := Remove(p.root, filepath.Join(Dir, name)); err != nil {
			return err
		}
	}

	return nil
}

// enablePackaged points the links that enable a copy to the unit of the package.
func (p Plan) enablePackaged(name string) error {
	links, _ := fs.Glob(os.DirFS(p.root+Dir), "*.wants/"+name) // the pattern is valid
	for _, link := range links {
		link = filepath.Join(p.root, Dir, link)
		if target, _ := os.Readlink(link); target != filepath.Join(Dir, name) {
			continue
		}
		if err := atomicfile.Symlink(p.packaged(name), link); err != nil {
			return err
		}
	}
	return nil
}

// Installed returns the paths of the copies below a root directory, including those of other releases.
func Installed(root string) (uneditedPaths, editedPaths []string) {
	found, _ := fs.Glob(os.DirFS(root+Dir), "elastic-etcd*") // the pattern is valid
	dropIns := slices.DeleteFunc(names(), func(name string) bool { return !strings.Contains(name, "/") })

	for _, path := range Paths(append(found, dropIns...)) {
		switch inspect(root + path).state {
		case unedited:
			uneditedPaths = append(uneditedPaths, path)
		case edited:
			editedPaths = append(editedPaths, path)
		}
	}

	return uneditedPaths, editedPaths
}

// Remove removes a copy. The directory of a drop-in goes with its last file.
func Remove(root, path string) error {
	if err := atomicfile.Remove(root + path); err != nil {
		return err
	}

	if dir := filepath.Dir(path); dir != Dir {
		_ = atomicfile.Remove(root + dir) // it may have other drop-ins
	}

	return nil
}
