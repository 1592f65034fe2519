package generator

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// unitDirs are the directories with units, in descending priority (systemd.unit(5)),
// without those of generators.
var unitDirs = []string{
	"/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient",
	"/etc/systemd/system", "/etc/systemd/system.attached",
	"/run/systemd/system", "/run/systemd/system.attached",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
}

// quadletDirs hold the files that Podman's generator turns into units. All generators
// run at the same time, so those units may not exist yet when our generator runs.
var quadletDirs = []string{"/etc/containers/systemd", "/run/containers/systemd", "/usr/share/containers/systemd"}

// searchPath returns the unit directories of the manager that runs the generator.
func (h Host) searchPath() []string {
	for _, kv := range h.Environ {
		path, set := strings.CutPrefix(kv, "SYSTEMD_UNIT_PATH=")
		if !set {
			continue
		}
		dirs := slices.DeleteFunc(strings.Split(path, ":"), func(dir string) bool { return dir == "" })
		if strings.HasSuffix(path, ":") {
			dirs = append(dirs, unitDirs...)
		}
		return dirs
	}
	return unitDirs
}

// findUnitFile returns the file of a unit, or the file from which another generator creates the unit. It
// returns "" if there is none, and also if the unit is masked, because systemd does not start a masked
// unit. If no file is found, the error lists the paths that could not be checked.
func (h Host) findUnitFile(unit string, generated []string) (file string, err error) {
	var places []string
	for _, name := range namesOf(unit) {
		bare := strings.TrimSuffix(name, ".service")
		for _, dir := range h.searchPath() {
			places = append(places, filepath.Join(h.Root, dir, name))
		}
		for _, dir := range generated {
			places = append(places, filepath.Join(dir, name))
		}
		for _, dir := range quadletDirs {
			places = append(places, filepath.Join(h.Root, dir, bare+".container"), filepath.Join(h.Root, dir, bare+".kube"))
		}
		places = append(places, filepath.Join(h.Root, "/etc/init.d", bare))
	}

	var errs []error
	for _, place := range places {
		if isMask(place) {
			break
		}
		there, err := checkExists(place)
		if there {
			return place, nil
		}
		errs = append(errs, err)
	}

	return "", errors.Join(errs...)
}

// startTimeout matches a line that sets the start timeout of a unit, or of all units.
var startTimeout = lazyregexp.New(`(?m)^\s*(Default)?Timeout(Start)?Sec\s*=`)

// hasStartTimeout reports whether a start timeout is set in the unit file, in one of its drop-ins, or in
// the administrator's system.conf.
func (h Host) hasStartTimeout(unit, file string) bool {
	const manager = "/etc/systemd/system.conf"
	ofManager := readTexts(filepath.Join(h.Root, manager), filepath.Join(h.Root, manager+".d"))
	return slices.ContainsFunc(append(h.unitTexts(unit, file), ofManager...), startTimeout().Match)
}

// unitTexts returns the content of a unit's file and of its drop-ins, in the order in which systemd reads them.
func (h Host) unitTexts(unit, file string) [][]byte {
	var dirs []string
	for _, dir := range h.searchPath() {
		for _, name := range slices.Concat(namesOf(unit), prefixesOf(unit)) {
			dirs = append(dirs, filepath.Join(h.Root, dir, name+".d"))
		}
	}
	for _, dir := range h.searchPath() {
		dirs = append(dirs, filepath.Join(h.Root, dir, "service.d"))
	}
	return readTexts(file, dirs...)
}

// readTexts returns the content of a file, and of the drop-ins in some directories, sorted by name. Of two
// drop-ins with the same name, that of the earlier directory is used.
func readTexts(file string, dirs ...string) [][]byte {
	dropIns := map[string]string{}
	for _, dir := range slices.Backward(dirs) {
		names, _ := confFilesIn(dir)
		for _, name := range slices.DeleteFunc(names, overridesUnit) {
			dropIns[name] = filepath.Join(dir, name)
		}
	}
	files := []string{file}
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		files = append(files, dropIns[name])
	}
	return readFiles(files)
}

func readFiles(files []string) (texts [][]byte) {
	for _, file := range files {
		text, _ := boundedfile.Read(file) // if this fails, systemd cannot read the file either
		texts = append(texts, text)
	}
	return texts
}

// prefixesOf returns the names whose drop-ins a unit shares with others, such as etcd-.service for
// etcd-member.service. The longest is first.
func prefixesOf(unit string) (names []string) {
	bare, _, _ := strings.Cut(unit, "@")
	for i := len(bare) - 1; i > 0; i-- {
		if bare[i] == '-' {
			names = append(names, bare[:i+1]+".service")
		}
	}
	return names
}

// namesOf returns the possible file names of a unit. An instance may use the file of
// its template.
func namesOf(unit string) []string {
	if template, _, instance := strings.Cut(unit, "@"); instance {
		return []string{unit, template + "@.service"}
	}
	return []string{unit}
}

// etcdUnits returns the sorted names of the units that start an etcd, judging by their name or command.
func (h Host) etcdUnits() []string { return h.unitsThat(isEtcdUnit) }

func (h Host) unitsThat(matches func(name, path string) bool) []string {
	var found []string
	seen := map[string]bool{}
	for _, dir := range h.searchPath() {
		dir = filepath.Join(h.Root, dir)
		entries, _ := os.ReadDir(dir) // most do not exist
		for _, entry := range entries {
			name := entry.Name()
			if seen[name] || !strings.HasSuffix(name, ".service") {
				continue
			}

			seen[name] = true
			if matches(name, filepath.Join(dir, name)) && unitName().MatchString(name) {
				found = append(found, name)
			}
		}
	}

	slices.Sort(found)
	return found
}

// EtcdUnits returns the sorted names of the installed units that start an etcd, without aliases and masked units.
func (h Host) EtcdUnits() []string {
	// The generator does not look into scripts, because it runs at each boot and must not guess.
	isEtcd := func(name, path string) bool { return isEtcdUnit(name, path) || h.startsEtcdByScript(path) }
	return slices.DeleteFunc(h.unitsThat(isEtcd), func(unit string) bool {
		file, _ := h.findUnitFile(unit, nil) // a masked unit has none
		return file == "" || isAlias(unit, file) || isTemplate(unit)
	})
}

func isEtcdUnit(name, path string) bool {
	return namedLikeEtcd(name) || (mayMentionEtcd(path) && startsEtcd(path))
}

// mayMentionEtcd makes half the system calls of package os, because the generator reads all service files at each reload.
func mayMentionEtcd(path string) bool {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return true
	}
	defer syscall.Close(fd)

	var text [8 << 10]byte
	n, err := syscall.Read(fd, text[:])
	return err != nil || n == len(text) || bytes.Contains(text[:n], []byte("etcd"))
}

// startsEtcdByScript reports whether the ExecStart= of a unit file names a script that starts etcd.
func (h Host) startsEtcdByScript(path string) bool {
	return slices.ContainsFunc(valuesOf("ExecStart", readFiles([]string{path})), func(command string) bool {
		return slices.ContainsFunc(strings.Split(h.withScripts(command, maxScriptDepth), "\n"), func(line string) bool {
			words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "exec "))
			return len(words) > 0 && isEtcd(words[0])
		})
	})
}

func namedLikeEtcd(unit string) bool {
	name, _, _ := strings.Cut(strings.TrimSuffix(unit, ".service"), "@")
	return slices.Contains([]string{"etcd", "etcd2", "etcd-member"}, name)
}

// startsEtcd reports whether a unit file starts etcd. It looks only at the ExecStart= lines.
func startsEtcd(path string) bool {
	text, err := boundedfile.Read(path)
	if err != nil {
		return false
	}
	joined := strings.ReplaceAll(string(text), "\\\n", " ")
	for line := range strings.Lines(joined) {
		name, command, assigned := strings.Cut(line, "=")
		if assigned && strings.TrimSpace(name) == "ExecStart" && runsEtcd(strings.TrimSpace(command)) {
			return true
		}
	}
	return false
}

// runsEtcd reports whether a command starts etcd: as the program, through a shell or env, or as a
// container image. An argument that merely contains "etcd" in a path is ignored.
func runsEtcd(command string) bool {
	command = strings.TrimLeft(command, "@-:+!|")
	for _, part := range strings.FieldsFunc(command, func(r rune) bool { return strings.ContainsRune(`"';&|`, r) }) {
		words := slices.DeleteFunc(strings.Fields(part), func(w string) bool {
			return w == "exec" || filepath.Base(w) == "env" || assignment().MatchString(w)
		})
		if len(words) == 0 {
			continue
		}
		if isEtcd(words[0]) || len(skipContainerOptions(words)) != len(words) {
			return true
		}
	}

	return false
}

func isEtcd(word string) bool {
	return slices.Contains([]string{"etcd", "etcd2", "etcd-wrapper"}, filepath.Base(word))
}
