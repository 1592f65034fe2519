package generator

// A unit may have a hook although no configuration is about it. What the hook adds to its unit is gone after a boot,
// and two things cannot wait for its next run: the backstop, and the wait for a disk whose mount has failed.

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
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
	candidates := slices.Concat(r.host.etcdUnits(), hookstate.HookedUnits(r.host.Root))
	for _, name := range slices.Compact(slices.Sorted(slices.Values(candidates))) {
		if name == configured || CheckUnit(name) != nil {
			continue
		}

		file, _ := r.host.findUnitFile(name, outputDirs) // a masked unit has none
		texts := r.host.unitTexts(name, file)
		if file != "" && !isAlias(name, file) && r.host.isHooked(name, texts) {
			hooked := generatorRun{host: r.host, unit: name, outputDir: r.outputDir}
			hooked.hook.Unit = name // for the comment in each file
			err = errors.Join(err, hooked.writeBackstop(texts), hooked.writeDiskUnit(), hooked.writeOnFailure())
		}
	}
	return err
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
