package setup

import (
	"cmp"
	"context"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// A host has one configuration file and one secret, so it runs one member. A run of setup that is meant for a second
// member would take both from the first, which would fail only at its next start.

// memberFlags are the flags, apart from sourceFlags, that can select another member.
var memberFlags = []string{"unit", "name", "data-dir", "wal-dir", "config-file"}

// checkKeepsMember refuses the settings s if they would abandon the member that an earlier run has set up.
func (r *run) checkKeepsMember(ctx context.Context, s settings.Settings) error {
	earlier, _ := conffile.DraftText(r.root, confwrite.Path, r.file.Earlier)
	changes := func(flag string) bool {
		value, given := r.Flags[flag]
		return given && value != earlier.Variables().Get(environ.OfFlag(flag))
	}

	changesSource := slices.ContainsFunc(sourceFlags, changes)
	mayBeForAnother := changesSource || slices.ContainsFunc(memberFlags, changes) || r.secrets.other != nil
	if r.file.Earlier == "" || !mayBeForAnother {
		return nil
	}

	former, err := r.settingsOf(ctx, r.file.Earlier)
	if err != nil { // this run may be correcting them
		return nil
	}

	was := former.Policy
	p := s.Policy
	if m := former.LastStart.Moved; m != nil { // the file was edited since the last start
		was.DataDir = m.DataDir
		was.WALDir = m.WALDir
	}

	disk, _ := datadir.Read(was.DataDir, was.WALDir)
	hasMember := disk.State == joiner.DiskData && !disk.Removed && !looksPackaged(disk) && !disk.Unformed
	if !hasMember {
		return nil
	}

	abandon := advice.Shell(abandonCommand(earlier.Unit, was, former.StartFile()))
	refuse := func(what string, otherwise advice.Advice) error {
		return exit.Refused(advice.Errorf("this host is a member of cluster %s, "+
			"with the unit %s and the data in %q, and cannot run a second member, but %s. %s. "+
			"To abandon the member, run: `%s`",
			disk.ClusterID, earlier.Unit, was.DataDir, what, otherwise, abandon))
	}

	changesDirs := !statedir.SameDirs(was, p)
	lacksData := changesDirs && !datadir.HasData("", cmp.Or(p.WALDir, filepath.Join(p.DataDir, "member", "wal")))
	switch {
	case r.unit != earlier.Unit && (disk.Running || changesDirs):
		return refuse("--unit names another unit", advice.Of("To move the member to %s, "+
			"give that unit the same data directory, and first run: `systemctl disable --now %s && sync`",
			r.unit, earlier.Unit))
	case lacksData, changesDirs && disk.Running:
		return refuse("the settings name another directory", advice.Of("To move the member, first stop %s, "+
			"and move its data there", earlier.Unit))
	case changesSource && !changesDirs && r.namesOtherCluster(ctx, s, disk):
		return refuse("the flags name another cluster", advice.Of("To give this cluster other hosts or ports, "+
			"omit --new, and name one of its members"))
	}

	return nil
}

// namesOtherCluster reports whether the sources of s lead to another cluster than that of the data, or would bootstrap one.
func (r *run) namesOtherCluster(ctx context.Context, s settings.Settings, disk joiner.Disk) bool {
	if s.PlaceholderReason != "" {
		return false
	}

	listed := slices.Concat(listedURLs(ctx, s.Sources), s.Policy.PeerURLs)
	var known []string
	for _, m := range disk.Members {
		known = append(known, m.PeerURLs...)
	}

	namesMember := slices.ContainsFunc(listed, func(u string) bool { return slices.Contains(known, u) })
	// A site that has moved to other addresses names no member either, and its command may still have --new.
	keepsAddress := slices.ContainsFunc(known, func(u string) bool { return hostOf(u) == hostOf(s.Policy.PeerURLs[0]) })
	if r.New && !namesMember && keepsAddress {
		return true
	}

	s.WaitsForAllAddresses = true
	s.Patient = true
	o := r.observe(ctx, s)
	o.Disk = disk
	return o.WouldLeaveWorkingCluster(s.Policy)
}

func hostOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
