package etcdconf

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/joiner"
)

// WALDir returns the directory on the host in which etcd looks for its WAL, if the unit starts it as it is. If that is
// not certain, it returns the directory that the settings name, or "". For a container that is sure to have no WAL, it
// returns "" and true. trustsImage means that an unknown image may choose a directory on a volume by itself.
func (c Config) WALDir(trustsImage bool) (dir string, isCertain bool) {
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
		return walIn(c.Dir(), got), true
	case c.Launch == Container && c.startsEmptyContainer(trustsImage):
		return "", true
	}

	if dir := c.OnHost("data-dir"); c.Get("wal-dir") == "" && dir != "" {
		return filepath.Join(dir, "member", "wal"), false
	}
	return c.OnHost("wal-dir"), false
}

// officialImage matches the images of the etcd project, which name no data directory.
var officialImage = lazyregexp.New(`(coreos|etcd-development|k8s\.io)/etcd([:@]|$)`)

// startsEmptyContainer reports whether each possible start would keep the WAL in the file system of a new container.
func (c Config) startsEmptyContainer(trustsImage bool) bool {
	// Find out with a made-up path whether the data directory of a decision reaches etcd. If it does, the member's data
	// is in that directory, and not where the image would put it.
	const probe = "/probe"
	awaitsDecision := slices.ContainsFunc(c.possibleStartsWith(joiner.EtcdConfig{DataDir: probe}),
		func(s launch.Start) bool { return c.settingsOf(s)["data-dir"].Text == probe })

	mayFindData := func(s launch.Start) bool {
		container, settings := s.Container, c.settingsOf(s)
		if container == nil || container.Verb != "run" || container.MayHaveOtherMounts || s.Uncertainty != "" {
			return true
		}

		dir := cmp.Or(settings["wal-dir"].Text, settings["data-dir"].Text)
		imageMayChoose := !awaitsDecision || (trustsImage && !officialImage().MatchString(container.Image))
		if settings["config-file"].Text != "" || (!filepath.IsAbs(dir) && imageMayChoose) {
			return len(container.Mounts) > 0
		}

		_, isMounted := container.HostPath(walIn(s.Dir, settings))
		return isMounted
	}
	return !slices.ContainsFunc(c.possibleStarts(c.process.Environ, nil), mayFindData)
}

// walIn applies etcd's defaults to the settings of a start in a working directory.
func walIn(workDir string, settings map[string]Value) string {
	dataDir := cmp.Or(settings["data-dir"].Text, cmp.Or(settings["name"].Text, "default")+".etcd")
	dir := cmp.Or(settings["wal-dir"].Text, filepath.Join(dataDir, "member", "wal"))
	if filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(workDir, dir)
}

// CheckResume returns an error if a wrapper drops the variable with the path of the data, because etcd would then
// bootstrap a cluster in its default directory. That can happen to a member that has worked so far, because an upgrade
// of the system may replace sudo by sudo-rs.
func (c Config) CheckResume(d joiner.EtcdConfig) error {
	if c.start.Barrier == nil {
		return nil
	}

	for _, s := range c.possibleStartsWith(c.variablesFor(d)) {
		got := c.settingsOf(s)
		dir := walIn(s.Dir, got)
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
