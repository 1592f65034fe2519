package generator

import (
	"cmp"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/symlinks"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Sandbox describes a unit of elastic-etcd that is only allowed to write below one directory, and lists
// the directories that it needs to write to with the given configuration.
type Sandbox struct {
	Unit   string
	Timed  bool // a timer or another unit starts it, so it is never enabled itself
	Writes []Written
}

// Written is a directory that a command writes to.
type Written struct {
	Flag, Dir string
	Creates   bool // the command creates it if it is missing
}

// mkdir returns a script that creates the directory in $0. The unit's UMask=0077 would hide it and its
// new parents from the applications that read the endpoints, and from node_exporter.
func (w Written) mkdir() string {
	if w.Flag == "snapshot-dir" || w.Flag == "history-dir" {
		return `umask 022; mkdir -p -m 700 "$0"`
	}
	return `umask 022; mkdir -p "$0"`
}

const snapshotUnit = "elastic-etcd-snapshot.service"

// Sandboxes returns the sandboxed units that read the configuration. The function setting must return the configured
// value of a flag.
func Sandboxes(setting func(flag string) string) []Sandbox {
	dir := func(flag string) Written { return Written{Flag: flag, Dir: setting(flag)} }
	parent := func(flag string) Written {
		if setting(flag) == "" {
			return Written{}
		}
		return Written{Flag: flag, Dir: filepath.Dir(filepath.Clean(setting(flag)))}
	}

	created := func(w Written) Written { return Written{w.Flag, w.Dir, true} }
	history := dir("history-dir")
	if history.Dir == "no" {
		history = Written{}
	}

	all := []Sandbox{
		{"elastic-etcd-maintain.service", true, []Written{
			dir("tls-dir"), created(history), created(parent("endpoints-file")), dir("snapshot-dir"),
		}},
		{"elastic-etcd-wake.service", true, nil},
		{snapshotUnit, true, []Written{created(dir("snapshot-dir")), dir("metrics-dir")}},
		{"elastic-etcd-metrics.service", true, []Written{created(dir("metrics-dir"))}},
		{"elastic-etcd-hold.service", false, []Written{created(history)}},
		{"elastic-etcd-fleetlock.service", false, []Written{created(history)}},
		{secretUnit, false, []Written{parent("secret-file"), parent("signing-secret-file")}},
		// Archives are created next to the directory that they replace, so the parents must be writable.
		{"elastic-etcd.service", false, []Written{parent("data-dir"), parent("wal-dir"), parent("tls-dir"), created(history), dir("metrics-dir")}},
	}
	if _, isOn := frequentSchedule(setting); isOn {
		all = append(all, Sandbox{frequentUnit, true, []Written{created(dir("snapshot-dir")), created(history)}})
	}

	if inGroup(setting) {
		all = append(all, Sandbox{LeaveUnit, true, []Written{dir("data-dir"), created(history), created(dir("snapshot-dir")), dir("metrics-dir")}})
	}

	for i := range all {
		all[i].Writes = slices.DeleteFunc(all[i].Writes, func(w Written) bool { return w.Dir == "" })
	}

	return all
}

// sandboxName is the name of the drop-in that gives a sandboxed unit access to the configured paths.
const sandboxName = "10-elastic-etcd-paths.conf"

// writeSandboxDropIns writes the sandboxName drop-in for each unit that needs one.
func (r generatorRun) writeSandboxDropIns() error {
	var errs []error
	needs := r.hiddenDirsInUse()
	for _, s := range Sandboxes(r.setting) {
		options := append(r.accessOptions(s, needs), r.unitOptions(s)...)
		if len(options) == 0 {
			continue
		}
		content, err := serialize(r.source(), options)
		if err == nil {
			_, err = Write(DropInPath(r.outputDir, s.Unit, sandboxName), content, 0o644)
		}
		errs = append(errs, err)
	}

	return errors.Join(errs...)
}

// accessOptions returns the settings that give a unit access to the configured paths. It does not check
// that they exist, because a generator runs before the disks are mounted.
func (r generatorRun) accessOptions(s Sandbox, needs hiddenDirs) (options []*unit.UnitOption) {
	add := func(name, value string) { options = append(options, unit.NewUnitOption("Service", name, value)) }
	takesSnapshots := s.Unit == snapshotUnit || s.Unit == LeaveUnit
	uploads := takesSnapshots && r.setting("snapshot-run") != "" // the upload's credentials are usually in /root
	isHome := func(w Written) bool { return slices.Contains(homeDirs, filepath.Clean(w.Dir)) }
	switch {
	case slices.ContainsFunc(s.Writes, isHome): // for the same path, read-only would win over ReadWritePaths=
		add("ProtectHome", "no")
	case uploads || needs.home:
		add("ProtectHome", "read-only")
	}

	if needs.tmp {
		add("PrivateTmp", "no")
		add("ReadWritePaths", "/tmp")
	}

	open := "/var/" // the unit file already makes this writable
	if s.Unit == secretUnit {
		open = "/etc/elastic-etcd/"
	}

	for _, w := range s.Writes {
		dir := filepath.Clean(w.Dir)
		mkdir, err := commandLine([]string{"-+/bin/sh", "-c", w.mkdir(), dir})
		if err != nil || !filepath.IsAbs(dir) || dir == "/" || strings.HasPrefix(dir+"/", open) {
			continue // check-config reports a directory that remains read-only
		}
		if w.Creates { // ReadWritePaths= only works for a directory that exists
			add("ExecStartPre", mkdir)
		}
		add("ReadWritePaths", `"-`+unitEscaper.Replace(dir)+`"`)
	}

	return options
}

// hiddenDirs says which of the directories that the sandboxes hide are in use.
type hiddenDirs struct{ home, tmp bool }

// hiddenDirsInUse looks at the paths of etcd's unit, and at those in any setting, even as an element of a list or as a
// word of a command.
func (r generatorRun) hiddenDirsInUse() hiddenDirs {
	values := slices.AppendSeq(slices.Concat(r.cmdline.Flags, r.hook.Flags, r.hook.Environment), maps.Values(r.config.Vars))
	host := r.host.avoidingRemote()
	ofEtcd := append(r.host.linesOf(r.unit), r.setting("config-file"))
	paths := slices.Concat(pathsIn(values...), host.pathsFrom(ofEtcd))
	leadsThrough := func(dirs ...string) bool {
		return slices.ContainsFunc(paths, func(path string) bool {
			// Any of them may be a data directory, from which the WAL has been moved with a link.
			return symlinks.LeadsThrough(host.Root, path+"/member/wal", dirs, host.avoided)
		})
	}
	return hiddenDirs{home: leadsThrough(homeDirs...), tmp: leadsThrough("/tmp", "/var/tmp")}
}

// setting returns the value that the configuration gives a flag, "" for none.
func (r generatorRun) setting(flag string) string {
	variable := environ.OfFlag(flag)
	if value, isGiven := r.hook.Flags.Lookup(variable); isGiven {
		return value
	}

	for _, given := range slices.Backward(r.cmdline.Flags) {
		if value, is := strings.CutPrefix(given, "--"+flag+"="); is {
			return value
		}
	}

	own := cmp.Or(r.config.Vars[variable], r.config.Vars[unitfile.Variable(flag)], r.hook.Environment.Get(variable))
	if isDefault := own == "" || own == "auto"; flag == "snapshot-every" && isDefault {
		return cmp.Or(r.clusterSchedule, own)
	}
	return own
}
