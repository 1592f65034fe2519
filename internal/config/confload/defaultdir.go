package confload

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

// defaultDirs are the places where etcd's default data directory, NAME.etcd, may be. Each is "" if it is unknown.
type defaultDirs struct {
	ofUnit string // in WorkingDirectory=
	ofEtcd string // in the directory in which etcd runs, after the cd of a shell or a script
	ofHook string // in the directory of this process, if it is a command of etcd's unit

	last        string // that of the last start
	lastHadData bool
}

// dataDirOrDefault returns the data directory of the options. etcd's default, NAME.etcd, is relative to etcd's working
// directory, and this process may run in a different one. So the default is made absolute if the unit is known.
func (f facts) dataDirOrDefault(o settings.Options) string {
	name := o.DataDirOrDefault()
	dirs := defaultDirs{ofUnit: f.Unit.Unit.Path(name)}
	if o.DataDir != "" || !f.Unit.Unit.Loaded || !filepath.IsAbs(dirs.ofUnit) || filepath.Base(name) != name {
		return name
	}

	switch etcd := f.Unit.Etcd; {
	case etcd.Launch == etcdconf.Container: // its directory is not one of the host
		dirs.ofEtcd = dirs.ofUnit
	case etcd.IsFullyAnalyzed() && filepath.IsAbs(etcd.Dir()):
		dirs.ofEtcd = filepath.Join(etcd.Dir(), name)
	}

	if own, err := os.Getwd(); err == nil && f.purpose == Start && f.Unit.DecidesStart() {
		dirs.ofHook = filepath.Join(own, name)
	}

	if last, hadData := statedir.StartFileOf(o.HistoryDir, f.Unit.Name).DataDir(); filepath.Base(last) == name {
		dirs.last, dirs.lastHadData = last, hadData
	}

	return dirs.choose(func(dir string) bool { return datadir.HasData(dir, "") })
}

// choose returns the first directory that has data, so that a member never leaves its data behind. If none has data, it
// returns the best guess at where etcd runs.
func (d defaultDirs) choose(hasData func(dir string) bool) string {
	all := []string{d.ofUnit, d.ofEtcd, d.ofHook, d.last}
	if i := slices.IndexFunc(all, hasData); i >= 0 {
		return all[i]
	}

	// Earlier releases ignored a cd in the unit's command, and put the data below WorkingDirectory=. Such a host keeps
	// that directory even when it is empty, as after a repair or a removal. Otherwise the start would see that the path
	// has changed, and take that for a mistake in the settings.
	ignoresCd := d.lastHadData && d.last == d.ofUnit
	switch {
	case ignoresCd:
		return d.last
	case d.ofEtcd != "":
		return d.ofEtcd
	case d.mayShareHooksDir():
		return d.ofHook
	case d.lastHadData:
		return d.last
	}
	return d.ofUnit
}

// mayShareHooksDir reports whether etcd probably runs in the working directory of the hook. That is a guess for a
// script that cannot be analyzed. It is not made if the unit sets WorkingDirectory=, which is better evidence, or if
// the hook works in a temporary directory.
func (d defaultDirs) mayShareHooksDir() bool {
	isBelow := func(dir string) bool { return strings.HasPrefix(d.ofHook, dir) }
	isScratch := slices.ContainsFunc([]string{"/run/", "/tmp/", "/var/tmp/", "/dev/"}, isBelow)
	return d.ofHook != "" && d.ofHook != d.ofUnit && filepath.Dir(d.ofUnit) == "/" && !isScratch
}
