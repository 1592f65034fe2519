package confload

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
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

// dataDirOrDefault puts etcd's default into the directory in which etcd runs, because a command or a oneshot runs in
// another.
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

// choose never leaves existing data behind.
func (d defaultDirs) choose(hasData func(dir string) bool) string {
	all := []string{d.ofUnit, d.ofEtcd, d.ofHook, d.last}
	if i := slices.IndexFunc(all, hasData); i >= 0 {
		return all[i]
	}

	// An earlier release has ignored the cd. Such a host also keeps its directory after a repair or a removal, because
	// the start would take another one for a mistake in the settings.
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

// mayShareHooksDir guesses that scripts which cannot be analyzed start the hook and etcd in one directory. A
// WorkingDirectory= is better evidence, and a hook may also work in a directory that does not last.
func (d defaultDirs) mayShareHooksDir() bool {
	isBelow := func(dir string) bool { return strings.HasPrefix(d.ofHook, dir) }
	isScratch := slices.ContainsFunc([]string{"/run/", "/tmp/", "/var/tmp/", "/dev/"}, isBelow)
	return d.ofHook != "" && d.ofHook != d.ofUnit && filepath.Dir(d.ofUnit) == "/" && !isScratch
}
