package etcdconf

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/joiner"
)

// WALDir returns the directory on the host in which etcd looks for its WAL, if the unit starts it as it is. If that is
// not certain, it returns the directory that the settings name, or "". For a container that is sure to have no WAL, it
// returns "" and true.
func (c Config) WALDir() (dir string, isCertain bool) {
	got := c.settingsOf(c.start)
	if c.start.NeedsEnvCommand && !slices.ContainsFunc(c.unit.DropIns, isCommandDropIn) {
		maps.DeleteFunc(got, func(_ string, v Value) bool { return v.From == Variable })
	}

	hasFile := got["config-file"].Text != ""
	if hasFile && c.File != "" {
		got = c.values
	}

	varies := func(flag string) bool { // with the branch of a script, or at run time
		_, isFlag := c.flags[flag]
		_, isKnown := c.values[flag]
		isSet := got[flag].Text != "" || (isFlag && !hasFile)
		return isSet && (!isKnown || (got[flag].Text != c.Get(flag)))
	}
	isReadable := c.ReadErr == nil && (!hasFile || c.File != "")
	usesName := got["data-dir"].Text == "" && got["wal-dir"].Text == ""
	isFixed := !varies("data-dir") && !varies("wal-dir") && (!usesName || !varies("name"))
	switch {
	case !c.IsFullyAnalyzed() || !isReadable || !isFixed || c.Launch == NoUnit:
	case c.Launch != Container && c.Dir() != "":
		return c.walDirOf(c.start, got), true
	case c.Launch == Container && c.startsEmptyContainer(got):
		return "", true
	}

	if dir := c.OnHost("data-dir"); c.Get("wal-dir") == "" && dir != "" {
		return filepath.Join(dir, "member", "wal"), false
	}
	return c.OnHost("wal-dir"), false
}

// startsEmptyContainer reports whether etcd would keep its WAL in the file system of a new container.
func (c Config) startsEmptyContainer(settings map[string]Value) bool {
	container := c.start.Container
	if container == nil || container.Verb != "run" || container.MayHaveOtherMounts {
		return false
	}

	dir := cmp.Or(settings["wal-dir"].Text, settings["data-dir"].Text)
	if filepath.IsAbs(dir) {
		_, isMounted := container.HostPath(filepath.Join(dir, "member", "wal"))
		return !isMounted
	}

	// The image may choose a directory on a volume. But if a decision could name one, the member's data is there.
	const probe = "/probe"
	decided := c.possibleStartsWith(joiner.EtcdConfig{DataDir: probe})
	awaitsDecision := slices.ContainsFunc(decided, func(s launch.Start) bool {
		return c.settingsOf(s)["data-dir"].Text == probe
	})
	return len(container.Mounts) == 0 || (dir == "" && awaitsDecision)
}

// walDirOf applies etcd's defaults to the settings of a start.
func (c Config) walDirOf(s launch.Start, settings map[string]Value) string {
	dataDir := cmp.Or(settings["data-dir"].Text, cmp.Or(settings["name"].Text, "default")+".etcd")
	dir, _ := c.onHost(s, cmp.Or(settings["wal-dir"].Text, filepath.Join(dataDir, "member", "wal")))
	return dir
}

// CheckResume returns an error if a wrapper keeps the path of the data from etcd, which would then bootstrap a cluster
// in its default directory. That can befall a member, because an upgrade of the system may replace sudo.
func (c Config) CheckResume(d joiner.EtcdConfig) error {
	if c.start.Barrier == nil {
		return nil
	}

	for _, s := range c.possibleStartsWith(c.variablesFor(d)) {
		got := c.settingsOf(s)
		dir := c.walDirOf(s, got)
		isCertain := s.Uncertainty == "" && s.Container == nil && got["config-file"].Text == "" && launch.Known(dir)
		if s.Barrier == nil || !isCertain || !launch.Known(s.Dir) || datadir.HasData("", dir) {
			return nil
		}
	}

	if err := c.CheckDelivery(d); err != nil {
		return fmt.Errorf("etcd would not find its data in %s: %w", d.DataDir, err)
	}
	return nil
}
