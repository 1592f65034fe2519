package generator

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Host is the machine that the generator runs on. Tests set another root.
type Host struct {
	Root    string   // "" = /
	Binary  string   // path of elastic-etcd for units
	Environ []string // of this process, as NAME=value

	avoided []string // see avoidingRemote
}

// Generate is the systemd.generator(7). It reads the configuration of the host, and
// writes the drop-in for etcd's unit to the first output directory. Without a configuration, it only masks
// the drop-ins of the last start, and serves the units that have a hook.
// It writes nothing in the initrd, or if the kernel command line disables it.
//
// An invalid or unreadable configuration is an error, and so is a missing unit. The drop-in then prevents
// etcd from starting, because etcd must not start with its default settings. A likely syntax error (a Slip) is reported
// too, but the normal drop-in is still written, so that a member with data can resume.
func Generate(h Host, normal string, others ...string) error {
	initrd, _ := checkExists(filepath.Join(h.Root, "/etc/initrd-release"))
	if initrd || slices.Contains(h.Environ, "SYSTEMD_IN_INITRD=1") {
		return nil
	}

	cmdline, lineErr := ReadCmdline(h.Root)
	if cmdline.Off {
		return nil
	}

	config, fileErr := ReadConfig(h.Root)
	hook := hookstate.ReadGeneratorInput(h.Root)
	j := generatorRun{host: h, config: config, cmdline: cmdline, hook: hook, outputDir: normal}
	outputDirs := append([]string{normal}, others...)

	mayBeConfigured := config.Configured() || cmdline.Configures() || fileErr != nil
	switch {
	case mayBeConfigured:
	case lineErr == nil && len(others) > 0:
		return errors.Join(h.maskLeftovers(others[0]), j.writeForHookAlone(outputDirs),
			j.writeForOtherHooks("", outputDirs))
	case lineErr == nil:
		return errors.Join(j.writeForHookAlone(outputDirs), j.writeForOtherHooks("", outputDirs))
	case errors.Is(lineErr, fs.ErrNotExist): // without /proc/cmdline, the kernel command line cannot configure this host
		return lineErr
	}

	j.unit, j.unitIsExplicit = h.UnitOf(config, cmdline)
	if bad := errors.Join(lineErr, fileErr, CheckUnit(j.unit)); bad != nil {
		bad = errors.Join(config.syntaxErrors(), bad)
		return errors.Join(bad, j.blockAllEtcdUnits(bad))
	}

	j.clusterSchedule = j.readClusterSchedule()
	file, err := h.findUnitFile(j.unit, outputDirs)
	texts := h.unitTexts(j.unit, file)
	j.leavesToHook = file != "" && j.findsHook(texts)
	if !j.leavesToHook || j.hook.Unit != j.unit {
		j.hook = hookstate.GeneratorInput{}
	}
	j.hook = h.withEditedPaths(j.hook, texts)

	if file == "" {
		return errors.Join(config.syntaxErrors(), j.writeDropIns(texts), j.blockOtherEtcdUnits(err))
	}

	j.extendsTimeout = !h.hasStartTimeout(j.unit, file)
	j.restartsAlways = restartsAfterCleanExit(texts)
	return errors.Join(config.syntaxErrors(), j.writeDropIns(texts), j.writePriorityDropIn(file),
		j.writeForOtherHooks(j.unit, outputDirs))
}

// UnitOf returns the unit to configure, and whether the configuration names it.
func UnitOf(c Config, k Cmdline) (unit string, named bool) {
	for _, unit := range []string{k.Unit, c.Vars["ELASTIC_ETCD_UNIT"]} {
		if unit != "" {
			return CompleteUnit(unit), true
		}
	}
	return DefaultUnit, false
}

// DefaultUnit is the unit of etcd in most distributions.
const DefaultUnit = "etcd.service"

// generatorRun holds the state of one generator run on a configured host.
type generatorRun struct {
	host            Host
	config          Config
	cmdline         Cmdline
	hook            hookstate.GeneratorInput
	clusterSchedule string
	unit            string
	unitIsExplicit  bool
	extendsTimeout  bool // etcd gets more time to start
	restartsAlways  bool
	leavesToHook    bool // the unit runs apply by itself
	outputDir       string
}

func (r generatorRun) writeDropIns(texts [][]byte) error {
	name, content, err := r.renderWiring()
	if err != nil {
		return err
	}

	_, err = Write(DropInPath(r.outputDir, r.unit, name), content, 0o644)
	if name == HookConfigName {
		err = errors.Join(err, r.writeBackstop(texts))
	}
	return errors.Join(err, r.writeDiskUnit(), r.writeServiceDropIns())
}

// writeServiceDropIns turns the settings into the timers and sandboxes of elastic-etcd, wherever they were written.
func (r generatorRun) writeServiceDropIns() error {
	return errors.Join(r.writeLeaveDropIns(), r.writeRestoreUnit(), r.writeFrequentDropIns(), r.writeSandboxDropIns())
}

// renderWiring returns the main drop-in of etcd's unit.
func (r generatorRun) renderWiring() (name string, content []byte, err error) {
	w := Wiring{
		Binary:         r.host.Binary,
		Unit:           r.unit,
		Dirs:           r.dirs(),
		Files:          r.config.Files,
		Flags:          r.cmdline.Flags,
		Source:         r.source(),
		Patient:        r.extendsTimeout,
		restartsAlways: r.restartsAlways,
	}
	if r.leavesToHook {
		if content, err := w.renderForHook(); err == nil { // render turns the same error into a refusal
			return HookConfigName, content, nil
		}
	}

	content, err = w.render()
	return WiringName, content, err
}

// usualDataDir is the data directory in the units of distributions, or its parent.
const usualDataDir = "/var/lib/etcd"

// dirs returns the data directory, which defaults to usualDataDir, and the WAL directory if one is
// configured. Relative paths are omitted.
func (r generatorRun) dirs() []string {
	var dirs []string
	for _, flag := range []string{"data-dir", "wal-dir"} {
		dir := r.setting(flag)
		if dir == "" && flag == "data-dir" {
			dir = usualDataDir
		}
		if filepath.IsAbs(dir) {
			dirs = append(dirs, filepath.Clean(dir))
		}
	}
	return dirs
}

func (r generatorRun) source() string {
	files := r.config.Files
	if r.hook.Unit != "" {
		files = append(slices.Clone(files), "the hook of "+r.unit)
	}
	if r.cmdline.Configures() || len(files) == 0 {
		files = append(slices.Clone(files), "the kernel command line")
	}
	return strings.Join(files, ", ")
}

// blockAllEtcdUnits writes drop-ins that prevent etcd from starting. It writes one for every unit that
// starts an etcd, because the configuration that could not be read may name any of them.
func (r generatorRun) blockAllEtcdUnits(why error) error {
	units := append(r.host.etcdUnits(), DefaultUnit)
	if CheckUnit(r.unit) == nil {
		units = append(units, r.unit)
	}
	return r.blockUnits(units, why)
}

// blockOtherEtcdUnits handles a configured unit that was not found, by preventing all other etcd units
// from starting. Another generator may still create the unit. But its name may also be misspelled, and the
// real unit would then start etcd with its default settings.
func (r generatorRun) blockOtherEtcdUnits(err error) error {
	units := r.host.etcdUnits()
	if r.unitIsExplicit {
		units = append(units, DefaultUnit)
	}

	units = slices.DeleteFunc(units, func(unit string) bool { return unit == r.unit })
	if len(units) == 0 && err == nil {
		return nil
	}

	why := fmt.Errorf("unit %q not found, or masked: set ELASTIC_ETCD_UNIT=NAME.service "+
		"in /etc/elastic-etcd/elastic-etcd.conf to the unit that starts etcd, and run systemctl daemon-reload", r.unit)
	if err != nil {
		why = fmt.Errorf("%w (%w)", why, err)
	}

	return errors.Join(why, r.blockUnits(units, why))
}

func (r generatorRun) blockUnits(units []string, why error) error {
	content, err := renderRefusal(r.host.Binary, r.source(), oneLine(why))
	if err != nil {
		return err
	}

	var errs []error
	for _, unit := range units {
		_, err := Write(DropInPath(r.outputDir, unit, WiringName), content, 0o644)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func oneLine(err error) string {
	return printable(strings.ReplaceAll(err.Error(), "\n", "; "))
}

// Name is the name under which systemd calls the generator.
const Name = "elastic-etcd-generator"

// LogToKernel writes an error to the kernel log, because the standard error of a generator is /dev/null. A
// failure is ignored, as there is nowhere else to report it.
func LogToKernel(err error) {
	f, openErr := os.OpenFile("/dev/kmsg", os.O_WRONLY, 0)
	if openErr != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteString(kernelLine(err))
}

// maxKernelLine is the maximum length of a log line, in bytes. The kernel drops lines of about 1000 bytes
// or more.
const maxKernelLine = 900

func kernelLine(err error) string {
	line := fmt.Sprintf("<3>%s[%d]: %s", Name, os.Getpid(), oneLine(err))
	return format.Shorten(line, maxKernelLine) + "\n"
}
