package confload

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// ignoredSettings describes the operator's settings for this member that another setting overrides.
func (c completed) ignoredSettings(p joiner.Policy) (all []string) {
	given := c.Options.Given
	listedName := c.listedName()
	report := func(flag, used, by string) {
		all = append(all, fmt.Sprintf("%s is ignored, because %s sets %q: make the two agree, or remove one of them", c.describeSetting(flag), by, used))
	}

	if name := c.etcd.ExplicitValue("name"); name != "" && currentHostname(name) != p.Name && name != p.Name {
		by := "hosts"
		if given.Name {
			by = "name"
		}
		report("name", p.Name, describeFlag(by))
	}

	if given.Name && listedName != "" && listedName != p.Name {
		all = append(all, fmt.Sprintf("the name %q in --hosts is ignored on this host, because %s sets %q", listedName, describeFlag("name"), p.Name))
	}

	if given.DataDir && c.hasOtherDir("data-dir", p.DataDir) {
		report("data-dir", p.DataDir, describeFlag("data-dir"))
	}

	if given.WALDir && c.hasOtherDir("wal-dir", p.WALDir) {
		report("wal-dir", p.WALDir, describeFlag("wal-dir"))
	}

	const peerURLs = "initial-advertise-peer-urls"
	if urls, err := joiner.PeerURLs(settings.SplitList(c.etcd.ExplicitValue(peerURLs))); given.PeerURLs && err == nil && !slices.Equal(urls, p.PeerURLs) {
		report(peerURLs, strings.Join(p.PeerURLs, ","), describeFlag(peerURLs))
	}

	return all
}

// listedName returns the name that --hosts gives to this host, or "".
func (c completed) listedName() string {
	if i := slices.IndexFunc(c.listed, c.self.entry.SamePlace); i >= 0 {
		return c.listed[i].Name
	}
	return ""
}

// packagedDataDirs are the data directories that the distributions' units and sample files set. Overriding them with the
// flag is expected, and causes no warning.
var packagedDataDirs = []string{"/var/lib/etcd", "/var/lib/etcd/default", "/var/lib/etcd/default.etcd"}

// hasOtherDir reports whether the operator has configured etcd with a directory other than the one in use.
func (c completed) hasOtherDir(flag, used string) bool {
	set := filepath.Clean(c.etcd.Path(flag))
	used, _ = filepath.Abs(used)
	return c.etcd.ExplicitValue(flag) != "" && set != used && !slices.Contains(packagedDataDirs, set)
}

// describeSetting returns an etcd setting as the operator wrote it, and where it is set.
func (c completed) describeSetting(flag string) string {
	v, _ := c.etcd.Lookup(flag)
	return describeValue(flag, v)
}

func describeValue(flag string, v etcdconf.Value) string {
	text := fmt.Sprintf("etcd's %s %q", flag, v.Text)
	if v.From == etcdconf.Variable {
		text = fmt.Sprintf("%s=%q", unitfile.Variable(flag), v.Text)
	}
	if v.Place == "" {
		return text
	}
	return text + " in " + v.Place
}

func describeFlag(flag string) string { return fmt.Sprintf("--%s (%s)", flag, environ.OfFlag(flag)) }
