package generator

// A unit may have a hook although no configuration is about it. What the hook adds to its unit is gone after a boot,
// and two things cannot wait for its next run: the backstop, and the wait for a disk whose mount has failed.

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// GenerateForHooks is the part of Generate that serves the units with a hook. It reads no configuration, and does
// nothing on a host that has the whole generator.
func GenerateForHooks(h Host, normal string, others ...string) error {
	dirs := []string{"/run", "/etc", "/usr/local/lib", "/usr/lib", "/lib"}
	hasGenerator := slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := os.Stat(filepath.Join(h.Root, dir, "systemd/system-generators", Name))
		return err == nil
	})
	if cmdline, _ := ReadCmdline(h.Root); hasGenerator || cmdline.Off {
		return nil
	}
	return generatorRun{host: h, outputDir: normal}.writeForOtherHooks("", append([]string{normal}, others...))
}

// writeForOtherHooks serves each unit with a hook, except for the configured one, which may be "".
func (r generatorRun) writeForOtherHooks(configured string, outputDirs []string) (err error) {
	r.host = r.host.avoidingRemote()
	units := r.host.etcdUnits()
	for _, template := range filter.Keep(units, isTemplate) {
		instances := r.host.instancesOf(template)
		units = append(units, instances...)
		err = errors.Join(err, r.writeForTemplate(template, append(instances, configured), outputDirs))
	}

	units = append(units, hookstate.HookedUnits(r.host.Root)...)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(units))) {
		if name == configured || CheckUnit(name) != nil {
			continue
		}
		if hooked, texts, isHooked := r.forHooked(name, outputDirs); isHooked {
			err = errors.Join(err, hooked.writeBackstop(texts), hooked.writeDiskUnit(), hooked.writeOnFailure())
		}
	}
	return err
}

// forHooked returns the run for another unit, and that unit's files.
func (r generatorRun) forHooked(name string, outputDirs []string) (_ generatorRun, texts [][]byte, isHooked bool) {
	file, _ := r.host.findUnitFile(name, outputDirs) // a masked unit has none
	texts = r.host.unitTexts(name, file)
	hooked := generatorRun{host: r.host, unit: name, outputDir: r.outputDir}
	hooked.hook.Unit = name // for the comment in each file
	return hooked, texts, file != "" && !isAlias(name, file) && r.host.isHooked(name, texts)
}

// writeForTemplate gives a template the backstop. Each known instance is judged by its own files instead, so it gets an
// empty drop-in of the same name, which hides that of the template unless it is replaced.
func (r generatorRun) writeForTemplate(template string, known, outputDirs []string) error {
	hooked, texts, isHooked := r.forHooked(strings.Replace(template, "@", "@"+anyInstance, 1), outputDirs)
	if !isHooked {
		return nil
	}

	err := hooked.writeTemplateBackstop(template, texts)
	for _, name := range known {
		path := DropInPath(r.outputDir, name, BackstopName)
		if slices.Contains(namesOf(name), template) && fspath.IsMissing(path) {
			_, notHidden := Write(path, []byte("[Unit]\n"), 0o644)
			err = errors.Join(err, notHidden)
		}
	}
	return err
}

func isTemplate(unit string) bool { return strings.HasSuffix(unit, "@.service") }

// instancesOf returns the instances of a template that are enabled, have drop-ins, or are named by its hook.
func (h Host) instancesOf(template string) (instances []string) {
	pattern := strings.Replace(template, "@", "@?*", 1)
	for _, dir := range h.searchPath() {
		for _, place := range []string{"*.wants/" + pattern, "*.requires/" + pattern, pattern + ".d"} {
			paths, _ := filepath.Glob(filepath.Join(h.Root, dir, place)) // a bad pattern finds nothing
			for _, path := range paths {
				instances = append(instances, strings.TrimSuffix(filepath.Base(path), ".d"))
			}
		}
	}

	file, _ := h.findUnitFile(template, nil) // a masked unit has none
	for _, command := range h.commandsBefore(template, h.unitTexts(template, file)) {
		for _, flag := range unitFlag().FindAllStringSubmatch(h.withScripts(command, maxScriptDepth), -1) {
			if name := CompleteUnit(flag[1]); slices.Contains(namesOf(name), template) && CheckUnit(name) == nil {
				instances = append(instances, name)
			}
		}
	}
	return instances
}

// isAlias reports whether a file is a link to a unit of another name, which would get its drop-ins too.
func isAlias(name, file string) bool {
	target, err := os.Readlink(file)
	return err == nil && !slices.Contains(namesOf(name), filepath.Base(target))
}

// isHooked needs better evidence than showsApply. Nobody has configured this unit, so a script that merely mentions
// elastic-etcd must not keep its etcd from bootstrapping.
func (h Host) isHooked(name string, texts [][]byte) bool {
	if h.callsApply(name, texts) {
		return true
	}

	record, err := hookstate.HookFileOf(h.Root, name).Read() // /var may be missing at boot
	switch {
	case err != nil:
		return false
	case h.showsApply(name, texts):
		return true
	}
	return !record.IsShown && h.stillRuns(record.Wrapper(), name, texts)
}

func (r generatorRun) writeOnFailure() error {
	options := []*unit.UnitOption{unit.NewUnitOption("Unit", "OnFailure", DiskUnit(r.unit))}
	return r.writeDropInOfEach("10-elastic-etcd-disk.conf", map[string][]*unit.UnitOption{r.unit: options})
}
