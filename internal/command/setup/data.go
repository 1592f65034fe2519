package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// data is what setup finds in etcd's directories.
type data struct {
	dir, walDir string
	disk        joiner.Disk
	certs       membercerts.Dir // "" if this host signs none
	packaged    bool            // the untouched cluster of one that a package has started
	member      bool            // of the cluster that this host was set up for
	unformed    bool            // of a founder that never heard of a leader
	outdated    bool            // unformed, and not of the cluster that this run asks for
	// missedRotation reports that the cluster has replaced the installed secret by the given one.
	missedRotation bool
}

// findData returns an error for data that is neither a package's nor from an earlier setup.
func (r *run) findData(ctx context.Context, s settings.Settings, t *etcdunit.Target) (data, error) {
	ours := r.file.Earlier != "" || signedHere(s)
	if before := placeOf(t); !ours && before.DataDir != s.Policy.DataDir { // a start would leave that cluster behind
		if _, err := r.readData(before, false); err != nil {
			return data{}, err
		}
	}
	d, err := r.readData(s.Policy, ours)
	if s.Certs != nil {
		d.certs = s.Certs.Dir
	}
	if err != nil || !ours || d.packaged {
		return d, err
	}
	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return d, exit.Unexpected(err)
	}
	isKnown := s.Awaited == "" // placeholders differ from any data
	differs := isKnown && foundedOtherwise(d.disk, s.Sources.Founding.Token, listedURLs(ctx, s), s.Policy.PeerURLs)
	d.unformed = d.member && datadir.Unformed(d.dir, d.walDir) == nil
	d.outdated = d.unformed && (differs || r.NoStart)
	serves := state.Active == "active" // even if the flags name another data dir
	d.member = (d.member || serves) && !d.outdated
	asksForOtherCluster := r.New && differs && r.listChanged()
	if d.member && asksForOtherCluster {
		r.warnf("this host is a member of cluster %s already, and stays in it despite --new and the new list. If that cluster was founded by mistake, give up its data, and then run setup again: %s", d.disk.ClusterID, r.giveUp(s.Policy))
	}
	d.missedRotation = r.missedRotation(ctx, d, s.CAs)
	return d, r.checkReplaceable(d, s.Policy)
}

// listChanged reports whether the founders differ from those in the file of the earlier run.
func (r *run) listChanged() bool {
	earlier, _ := conffile.DraftText(r.root, confwrite.Path, r.file.Earlier)
	return foundersIn(earlier.Variables()) != r.founders
}

// placeOf returns where the unit's etcd has its data without elastic-etcd.
func placeOf(t *etcdunit.Target) joiner.Policy {
	byDefault := t.Unit.Path(cmp.Or(t.Etcd.Get("name"), "default") + ".etcd")
	return joiner.Policy{DataDir: cmp.Or(t.Etcd.Path("data-dir"), byDefault), WALDir: t.Etcd.Path("wal-dir")}
}

// readData reads the directories of p. ours reports that this host was set up before.
func (r *run) readData(p joiner.Policy, ours bool) (data, error) {
	d := data{dir: p.DataDir, walDir: p.WALDir}
	disk, err := datadir.Read(d.dir, d.walDir)
	if err != nil {
		return d, exit.Refused(err)
	}
	d.disk = disk
	if disk.State == joiner.DiskFresh {
		return d, nil
	}
	why := errors.New("it is not the cluster of one that a package starts")
	switch {
	case likePackaged(disk):
		why = datadir.Untouched(d.dir, d.walDir)
	case ours:
		d.member = statedir.SpendsNewMark(disk)
		return d, nil
	}
	if why != nil {
		return d, exit.Refused(fmt.Errorf("%q has the data of an etcd, and setup leaves it alone, because %w: to keep that cluster, run elastic-etcd adopt; to give it up, run: systemctl stop %s && %s",
			d.dir, why, format.ShellWord(r.unit), p.MoveAway("old")))
	}
	d.packaged = true
	return d, nil
}

// likePackaged reports whether the only member is at a plain loopback URL, as with etcd's defaults.
func likePackaged(d joiner.Disk) bool {
	return d.State == joiner.DiskData && len(d.Members) == 1 && !slices.ContainsFunc(d.Members[0].PeerURLs, func(url string) bool {
		return !strings.HasPrefix(url, "http://") || !joiner.Loopback(url)
	})
}

// signedHere reports whether this host has run with the secret before, and only lost its configuration.
func signedHere(s settings.Settings) bool {
	return s.Certs != nil && s.Certs.Dir.Certificate(membercerts.MemberFile) != nil && s.Certs.CheckSecret() == nil
}

// archive stops the cluster of a package, and renames its data. If a client has written to it in the
// meantime, the data stays.
func (r *run) archive(ctx context.Context, d data) error {
	if !d.packaged {
		return nil
	}
	if r.DryRun {
		r.record(Archive, d.dir)
		return nil
	}
	if err := r.systemd.StopAndWait(ctx, r.unit); err != nil {
		return exit.Unexpected(err)
	}
	archives, err := datadir.ArchiveUntouched(d.dir, d.walDir, time.Now())
	if err != nil {
		return exit.Refused(fmt.Errorf("%w; %s is stopped, and systemctl start %[2]s starts it again", err, format.ShellWord(r.unit)))
	}
	for _, path := range archives {
		r.record(Archive, path)
	}
	return nil
}

// markNew keeps --new for the starts until this host has data. A run without it takes it back.
func (r *run) markNew(d data) (err error) {
	mark := statedir.NewMarkOf(r.root, r.unit)
	wanted := r.New && !d.member
	awaitsFounders := r.New && d.member && d.unformed
	switch {
	case awaitsFounders:
	case wanted && !mark.Allows(r.founders):
		r.record(AllowFounding, string(mark))
		if !r.DryRun {
			err = mark.Set(r.founders)
		}
	case !wanted && mark.Exists():
		r.record(ForbidFounding, string(mark))
		if !r.DryRun {
			err = mark.Remove()
		}
	}
	if err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}
