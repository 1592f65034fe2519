package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/keptoff"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// data describes what setup found in etcd's data and WAL directories.
type data struct {
	dir, walDir   string
	disk          joiner.Disk
	certs         membercerts.Dir // "" if this host does not issue its own certificates
	isFromPackage bool            // the unused single-member cluster that the distribution's package started
	isMember      bool            // the data of a member of the cluster that this host was set up for
	isKept        bool            // the directory comes from an earlier system of this cluster: see checkKeptData
	isUnformed    bool            // the data of an initial member that has never seen a leader
	isOutdated    bool            // the data is unformed, and this run asks for a different cluster, or has --no-start
	// missedRotation reports that the cluster has rotated from the installed secret to the given one without this
	// host.
	missedRotation bool
}

// findData inspects etcd's data. It returns an error if the data comes neither from the distribution's package nor
// from an earlier run of setup, on this system or on another.
func (r *run) findData(ctx context.Context, s settings.Settings, t *etcdunit.Target) (data, error) {
	setupRanBefore := r.file.Earlier != "" || hasCertificateFromSecret(s.Certs)
	if before := unitDataDirs(t); !setupRanBefore && before.DataDir != s.Policy.DataDir { // etcd would abandon the cluster in the old directory
		if _, err := r.readData(before, func(joiner.Disk) error { return errNotPackaged }); err != nil {
			return data{}, err
		}
	}

	d, err := r.readData(s.Policy, func(disk joiner.Disk) error {
		if setupRanBefore {
			return nil
		}
		return r.checkKeptData(ctx, s, disk)
	})

	hasData := d.disk.State != joiner.DiskFresh && !d.isFromPackage
	hasOnlyArchives := d.disk.State == joiner.DiskFresh && includesAny(s.CAs, datadir.ReadOrigin(d.dir).Secrets)
	d.isKept = err == nil && !setupRanBefore && (hasData || hasOnlyArchives)
	if s.Certs != nil {
		d.certs = s.Certs.Dir
	}

	isOurs := setupRanBefore || d.isKept
	if err != nil || !isOurs || d.isFromPackage {
		return d, err
	}

	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return d, exit.Unexpected(err)
	}

	isKnown := s.PlaceholderReason == "" // otherwise the settings hold placeholders, which match no data
	differs := isKnown && bootstrapDiffers(d.disk, s.Sources.Bootstrap.Token, listedURLs(ctx, s.Sources), s.Policy.PeerURLs)
	d.isUnformed = d.disk.Unformed
	unwanted := differs || r.NoStart
	d.isOutdated = d.isUnformed && unwanted
	serves := state.Active == "active" // a serving etcd counts as a member even if the flags name a different data directory
	inCluster := d.isMember || serves
	d.isMember = inCluster && !d.isOutdated
	asksForOtherCluster := r.New && differs && !d.isKept && r.listChanged()
	if d.isMember && asksForOtherCluster {
		r.report.warnf("this host is already a member of cluster %s, and stays in it despite --new and the new list of hosts. "+
			"If that cluster was bootstrapped by mistake, abandon its data with this command, and then run setup again: %s",
			d.disk.ClusterID, abandonCommand(r.unit, s.Policy, s.StartFile()))
	}

	d.missedRotation = r.secrets.missedRotation(ctx, d, s.CAs)
	return d, r.checkReplaceable(d, s)
}

// listChanged reports whether the initial members differ from those in the file that the earlier run wrote.
func (r *run) listChanged() bool {
	earlier, _ := conffile.DraftText(r.root, confwrite.Path, r.file.Earlier)
	return initialMembersIn(earlier.Variables()) != r.initialMembers
}

// unitDataDirs returns the data and WAL directories that the unit's etcd uses without elastic-etcd.
func unitDataDirs(t *etcdunit.Target) joiner.Policy {
	etcd := t.LastOrNext().Etcd
	byDefault := t.Unit.Path(cmp.Or(etcd.Get("name"), "default") + ".etcd")
	return joiner.Policy{DataDir: cmp.Or(etcd.Path("data-dir"), byDefault), WALDir: etcd.Path("wal-dir")}
}

var errNotPackaged = errors.New("it is not the single-member cluster that the distribution's package starts")

// readData reads the data and WAL directories of p. checkMember returns nil if the data is that of a member which this
// host may run, and otherwise the reason.
func (r *run) readData(p joiner.Policy, checkMember func(joiner.Disk) error) (data, error) {
	d := data{dir: p.DataDir, walDir: p.WALDir}
	disk, err := datadir.Read(d.dir, d.walDir)
	if err != nil {
		return d, exit.Refused(err)
	}

	d.disk = disk
	if disk.State == joiner.DiskFresh {
		return d, nil
	}

	var why error
	if looksPackaged(disk) {
		why = datadir.Untouched(d.dir, d.walDir)
	} else {
		why = checkMember(disk)
	}

	if why != nil {
		return d, exit.Refused(advice.Errorf("%q contains etcd data that setup will not touch, because %w: "+
			"to keep that cluster, run `elastic-etcd adopt`; to abandon it, run: `systemctl stop %s && %s`",
			d.dir, why, r.unit, advice.Shell(p.MoveAway("old"))))
	}

	d.isFromPackage = looksPackaged(disk)
	d.isMember = !d.isFromPackage && !disk.Unused
	return d, nil
}

// looksPackaged reports whether the data has a single member at a loopback URL without TLS, which is what etcd's
// defaults produce.
func looksPackaged(d joiner.Disk) bool {
	return d.State == joiner.DiskData && len(d.Members) == 1 && !slices.ContainsFunc(d.Members[0].PeerURLs, func(url string) bool {
		return !strings.HasPrefix(url, "http://") || !joiner.Loopback(url)
	})
}

// hasCertificateFromSecret reports whether this host has a member certificate from this secret. If so, the host has been set up with
// the secret before, even if its configuration file is gone.
func hasCertificateFromSecret(certs *membercerts.Host) bool {
	return certs != nil && certs.Dir.Certificate(membercerts.MemberFile) != nil && certs.CheckSecret() == nil
}

// archivePackagedCluster stops the cluster that the distribution's package started, and renames its data. If a client has written to
// that cluster in the meantime, the data is left in place.
func (r *run) archivePackagedCluster(ctx context.Context, d data) error {
	if !d.isFromPackage {
		return nil
	}

	if r.DryRun {
		r.report.recordChange(Archive, d.dir)
		return nil
	}

	if err := r.systemd.StopAndWait(ctx, r.unit); err != nil {
		return exit.Unexpected(err)
	}

	archives, err := datadir.ArchiveUntouched(d.dir, d.walDir, time.Now())
	if err != nil {
		return exit.Refused(advice.Errorf("%w; %s is stopped now. To start it again, run: `systemctl start %s`",
			err, format.ShellWord(r.unit), r.unit))
	}

	for _, path := range archives {
		r.report.recordChange(Archive, path)
	}

	return nil
}

// endKeptOff lets a host join again that has left. The record of recover collect stays, because setup cannot know that the
// recovery is over.
func (r *run) endKeptOff(ctx context.Context, t *etcdunit.Target, d data) error {
	if r.DryRun || !d.disk.KeptOff.HasLeft() {
		return nil
	}
	return keptoff.End(ctx, d.dir, t.Manager, func(text advice.Advice) { r.report.warnf("%s", text) })
}

// updateBootstrapPermit stores --new in a file, the bootstrap permit, so that it applies to every start of etcd until
// this host's member has had a leader. A run without --new removes the permit. --no-start prepares a restore, so it ends
// the permit of a fresh start too.
func (r *run) updateBootstrapPermit(d data) (err error) {
	permit := statedir.BootstrapPermitOf(r.root, r.unit)
	wanted := r.New && (!d.isMember || d.isUnformed)
	switch {
	case wanted && !permit.Allows(r.initialMembers):
		r.report.recordChange(AllowBootstrap, string(permit))
		if !r.DryRun {
			err = permit.Set(r.initialMembers)
		}
	case !wanted && permit.Exists():
		r.report.recordChange(ForbidBootstrap, string(permit))
		if !r.DryRun {
			err = permit.Remove()
		}
	}

	if hasFreshStart := d.disk.State == joiner.DiskFresh && d.disk.PermitsFreshStart(); r.NoStart && hasFreshStart {
		r.report.recordChange(ForbidBootstrap, d.dir)
		if !r.DryRun {
			err = cmp.Or(err, datadir.MarkSpent(d.dir))
		}
	}

	if err != nil {
		return exit.WriteFailed(err)
	}

	return nil
}

// A data disk may outlive its system: a group attaches it to a new host, or a host is reinstalled. setup then finds the
// data of a member, but no trace of an earlier run. It keeps that data if it belongs to the cluster that setup is asked
// for. As on any other host, the start of etcd then decides whether the member resumes, moves or was removed.

// checkKeptData returns nil if data that no run of setup on this system has produced belongs to the requested cluster.
// Otherwise it says why the data is not taken over.
func (r *run) checkKeptData(ctx context.Context, s settings.Settings, disk joiner.Disk) error {
	if disk.ClusterID == 0 {
		return errors.New("it is too damaged to show its cluster")
	}

	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return err
	}

	// A distribution's package starts etcd on whatever data it finds, but that etcd cannot reach the other members.
	if disk.Running && state.Active != "activating" {
		return fmt.Errorf("an etcd runs on it as a member of cluster %s", disk.ClusterID)
	}

	s.WaitsForAllAddresses = true // including those in the data
	o := r.observe(ctx, s)
	o.Disk = disk
	if o.HasDataOfOtherCluster(s.Policy) {
		return fmt.Errorf("it belongs to cluster %s, and the hosts or the token that you have given belong to another", disk.ClusterID)
	}

	origin := datadir.ReadOrigin(s.Policy.DataDir)
	if origin.Cluster == disk.ClusterID && includesAny(s.CAs, origin.Secrets) {
		return nil
	}

	// The data may predate a rotation of the secret, or the release that records its origin.
	usesSecret := func(m rotation.Member) bool { return len(m.Accepts) > 0 && includesAny(s.CAs, m.Signs) }
	if slices.ContainsFunc(r.probePorts(ctx, s.CAs, o.AnsweringMembers(disk.ClusterID)), usesSecret) {
		return nil
	}

	return fmt.Errorf("nothing shows that its cluster, %s, uses the secret that you have given", disk.ClusterID)
}

func includesAny(cas secret.CAs, ids []string) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return cas.ByID(id) != nil })
}

// takeOwnership gives the files on a kept disk to etcd's user, whose ID may differ on the new system.
func (r *run) takeOwnership(d data) error {
	if !d.isKept {
		return nil
	}
	found, err := r.settings.Next.Owner().Take(d.dir, d.walDir, r.DryRun)
	if err != nil {
		return exit.WriteFailed(err)
	}
	if found {
		r.report.recordChange(ChangeOwner, d.dir)
	}
	return nil
}
