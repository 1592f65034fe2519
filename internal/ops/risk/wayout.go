package risk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// OwnHost is what this host's own files say about its troubles. A command reads it before it enters its sandbox.
type OwnHost struct {
	Job statedir.Job
	// IfWiped offers a restore and a fresh start. It is nil unless this host has been a member.
	IfWiped advice.Advice

	settings   settings.Settings
	otherUnits []*conffile.Config // that keep their snapshots in the same directory
	peers      statedir.Peers
	afresh     advice.Advice // continues the words "to start with an empty cluster"
	needsUnit  bool          // a command without --unit would not be about this unit
	// These are read only if the host has no usable data.
	hasPermit bool // setup --new lets it bootstrap
	isRefused bool // systemd will not repeat the last start
	moved     *joiner.Moved
	snapshots []backup.File // in its directory
	shared    sharing
	// See WithBackups.
	latest       snapshots.Latest
	othersAreNew bool // other listed hosts wait to bootstrap
}

// ReadOwnHost reads the records of the host that has this configuration.
func ReadOwnHost(s settings.Settings, config conffile.Host) OwnHost {
	own := OwnHost{Job: statedir.JobFileOf(config.Root).Read(), settings: s}
	peers := s.PeersFile().Read()
	own.peers = peers

	unit := cmp.Or(s.Policy.Unit, generator.DefaultUnit)
	own.otherUnits = config.UnitsWithSnapshotsIn(s.Backup.Directory(), unit)
	if s.Policy.HasHook {
		byDefault := config.For("").Config
		own.needsUnit = byDefault == nil || byDefault.Unit != unit
	}

	lacksData := !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)
	own.hasPermit = lacksData && statedir.BootstrapPermitOf(config.Root, unit).Allows(s.Sources.InitialMembers)
	if lacksData && s.UnderSystemd {
		own.moved = s.RecordedStart().Moved
		_, absent := os.Lstat(config.Root + generator.DropInPath(generator.RuntimeDir, s.Policy.Unit, generator.RefusedName))
		own.isRefused = absent == nil
	}

	if lacksData && (peers.Cluster != 0 || own.mayBeReinstalled()) {
		own = own.withSnapshots()
	}

	own.afresh = onEachHost(s.Policy.FreshStartLine())
	if peers.Cluster != 0 {
		own.afresh = freshStart(s, readFormerMember(s, config, peers))
		own.IfWiped = own.waysOut(own.placeOfSnapshots())
	}
	return own
}

// withSnapshots lists the directory of the snapshots, which the sandbox of status permits.
func (own OwnHost) withSnapshots() OwnHost {
	// The listing has its own timeout, and restore reports a directory that cannot be read.
	own.snapshots, _ = host.LocalSnapshots(context.Background(), own.settings)
	own.shared = own.readSharing(own.otherUnits, own.peers.Cluster)
	return own
}

// mayBeReinstalled reports whether a host that has no record of a membership may be meant to restore all the same.
func (own OwnHost) mayBeReinstalled() bool {
	p := own.settings.Policy
	return p.WhenEmpty || (p.Unit != "" && !p.Group)
}

// WithBackups finds out what a restore would bring, and whether the other hosts wait to bootstrap, if this host has no
// data and no member answers.
func (own OwnHost) WithBackups(ctx context.Context, o joiner.Observation) OwnHost {
	hasNoAnswer := len(o.Views)+len(o.Clusters) == 0
	if o.Disk.State != joiner.DiskFresh || !hasNoAnswer || !own.mayBeReinstalled() || own.shared.isUnclear {
		return own
	}

	s := own.settings
	own.othersAreNew = len(new(peerport.Prover).Ask(ctx, s.SigningKeys(), s.Sources.Listed).Hosts) > 0
	own.latest = snapshots.FindLatest(ctx, own.settings, own.shared.timeline)
	if own.IfWiped != nil {
		own.IfWiped = own.waysOut(own.placeOfSnapshots())
	}
	return own
}

// WithLaterBackup completes the observation of a sole survivor whose backups have writes that it lacks.
func (own OwnHost) WithLaterBackup(ctx context.Context, o joiner.Observation, s joiner.Status) joiner.Observation {
	if !joiner.IsSoleSurvivor(o, s) {
		return o
	}
	if c := snapshots.CompareWithBackups(ctx, own.settings, o.Disk); c.Later != nil {
		step := RestoreLater(own.settings, c, own.needsUnit)
		o.LaterBackup = advice.Of("only if all other members are lost for good, %s", step).If(advice.HostsLost)
	}
	return o
}

// RestoreLater returns the step that restores the backup of a comparison. needsUnit adds --unit to the command.
func RestoreLater(s settings.Settings, c snapshots.Comparison, needsUnit bool) advice.Advice {
	own := OwnHost{settings: s, needsUnit: needsUnit}
	task := fmt.Sprintf("restore %s, which has writes that this host has missed", describeChoice(*c.Later))
	if own.needsIdentity() {
		task = fmt.Sprintf("copy the private key of the snapshots to ./%s, and %s", IdentityFile, task)
	}
	return advice.Of("%s: `elastic-etcd restore --yes %s && systemctl start %s`", task, own.restoreArgs(c.Place, own.unit()), own.unit())
}

func (own OwnHost) readSharing(others []*conffile.Config, cluster joiner.ID) sharing {
	var otherUnit string
	if len(others) > 0 {
		otherUnit = others[0].Unit
	}
	if len(own.snapshots) == 0 {
		return sharing{with: otherUnit}
	}

	listing, err := host.DescribeLocalSnapshots(context.Background(), own.settings)
	if err != nil {
		return sharing{with: otherUnit, isUnclear: otherUnit != ""}
	}
	return findSharing(listing, otherUnit, cluster, own.settings.Policy.Name)
}

// waysOut returns the two ways out for a former member that has lost its data: a restore, or a fresh start with an
// empty cluster. It leaves the choice to the operator, because only a person can know that no other disk is left.
func (own OwnHost) waysOut(place string) advice.Advice {
	p := own.settings.Policy
	if (p.Unit == "" || p.Group) && !p.WhenEmpty {
		return nil
	}
	return advice.Of("%s; or, to start with an empty cluster, %s", own.restoreFrom(place, own.unit()), own.afresh)
}

func (own OwnHost) unit() string { return cmp.Or(own.settings.Policy.Unit, generator.DefaultUnit) }

// placeOfSnapshots prefers a directory that has snapshots, because restore then finds newer ones in the bucket by
// itself, and still works if the bucket is down.
func (own OwnHost) placeOfSnapshots() string {
	if len(own.snapshots) > 0 {
		return own.settings.Backup.Directory()
	}
	return own.settings.Backup.WriteTo()
}

// needsIdentity also looks at the files, because a reinstalled host has lost a recipient that came from config set.
func (own OwnHost) needsIdentity() bool {
	config := own.settings.Backup
	if config.Encrypts() || config.URL() != "" { // a bucket gets only encrypted snapshots
		return true
	}
	return slices.ContainsFunc(own.snapshots, func(f backup.File) bool { return !backup.IsPlain(f.Name) })
}

// IdentityFile is the manual's name for the private key of the snapshots.
const IdentityFile = "etcd-backup.key"

// restoreFrom describes the data that WithBackups has chosen, but leaves the choice to restore. A line that named a
// revision would drop all later writes if it were run again, as from a runbook.
func (own OwnHost) restoreFrom(place, unit string) advice.Advice {
	return advice.Of("if all hosts have lost their data, %s", own.restoreStep(place, unit))
}

// restoreStep is restoreFrom without its condition.
func (own OwnHost) restoreStep(place, unit string) advice.Advice {
	what, where := "the latest snapshot", "on one of them"
	if chosen := own.latest.Choice; chosen != nil {
		what = describeChoice(*chosen)
		if !chosen.Store.NeedsSignature() { // the directory of another host may lack that revision
			where = "on this host"
		}
	}

	task := fmt.Sprintf("restore %s %s", what, where)
	if own.needsIdentity() {
		task = fmt.Sprintf("copy the private key of the snapshots to ./%s %s, and restore %s there",
			IdentityFile, where, what)
	}

	isInDir := place == own.settings.Backup.Directory()
	if isInDir && own.shared.isUnclear {
		return advice.Of("find the timeline of this cluster, "+
			"because %s keeps its snapshots in the same directory: `elastic-etcd snapshot list %s`, and then %s, "+
			"with --timeline=ID for elastic-etcd restore, while %s is stopped",
			own.shared.with, advice.Args("--unit="+unit, place), task, unit)
	}

	return advice.Of("%[1]s: "+
		"`elastic-etcd restore --yes %[3]s && systemctl start %[2]s`",
		task, unit, own.restoreArgs(place, unit)).If(advice.DataLost)
}

func (own OwnHost) restoreArgs(place, unit string) advice.Shell {
	var args []string
	if place == own.settings.Backup.Directory() && own.shared.timeline != "" {
		args = append(args, "--timeline="+string(own.shared.timeline))
	}
	if own.needsUnit {
		args = append(args, "--unit="+unit)
	}
	if own.needsIdentity() {
		args = append(args, "--identity", IdentityFile)
	}
	return advice.Args(append(args, place)...)
}

// previewRestore is for a host that has never been a member. Its cluster is more likely behind a firewall than lost,
// and a restore would then start a second one, so the line lacks --yes.
func (own OwnHost) previewRestore() advice.Advice {
	what := "the backups"
	if chosen := own.latest.Choice; chosen != nil {
		what = describeChoice(*chosen)
	}
	return advice.Of("only if no member runs anywhere, and all have lost their data, see how to restore %s: "+
		"`elastic-etcd restore %s`", what, own.restoreArgs(own.placeOfSnapshots(), own.settings.Policy.Unit)).
		If(advice.DataLost)
}

func describeChoice(c backup.Choice) string {
	text := c.State().Describe(time.Now())
	if c.Users.LosesAuth || c.Users.AreOlder {
		text += ", with older users and roles"
	}
	return "the latest backup (" + text + ")"
}

// isAwaited reports whether the other hosts have begun a fresh start, and wait for this former member to do the same.
// That is so if all members that answer belong to a cluster that has never run, and that lists this host.
func (own OwnHost) isAwaited(o joiner.Observation) bool {
	isOwn := func(m joiner.Member) bool { return slices.Equal(m.PeerURLs, own.settings.Policy.PeerURLs) }
	isOther := func(v joiner.View) bool {
		return slices.ContainsFunc(v.Members, joiner.Member.Started) || !slices.ContainsFunc(v.Members, isOwn)
	}

	needsLine := own.IfWiped != nil && !own.settings.Policy.WhenEmpty && o.Discovery.Kind == ""
	return needsLine && len(o.Views) > 0 && !slices.ContainsFunc(o.Views, isOther)
}

// Explain improves the error of a command that has found no quorum. It keeps the exit status. It leaves an error with
// exit.CodeFragile alone, because that cluster still has its quorum.
func (own OwnHost) Explain(err error, unit string, o joiner.Observation) error {
	failed, isClassified := errors.AsType[*exit.Error](err)
	if !isClassified || failed.Err == nil || failed.Code == exit.CodeFragile {
		return err
	}

	if jobs := slices.Concat(OfJob(own.Job, unit), OfRecovery(o.Disk)); len(jobs) > 0 {
		return exit.With(failed.Code, fmt.Errorf("%s; %w", jobs[0].Text, failed.Err)).WithHint(jobs[0].Advice())
	}

	// A fresh disk may only seem empty, as when it is not mounted. MayBeMember needs no policy to find that out.
	isEmpty := o.Disk.State == joiner.DiskFresh && !joiner.MayBeMember(joiner.Policy{}, o)
	hasNoAnswer := len(o.Views) == 0 && failed.Code == joiner.ExitNotNow
	mayHaveWrongPath := isEmpty && own.moved != nil
	if mayHaveWrongPath && hasNoAnswer { // a restore would lose the writes since the last snapshot
		moved := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh, Moved: own.moved}}
		refusal := joiner.Decide(own.settings.Policy, moved)
		return exit.With(failed.Code, fmt.Errorf("%s; %w", refusal.Text, failed.Err)).WithHint(refusal.Advice())
	}

	ways := own.IfWiped
	switch {
	case o.Disk.PermitsFreshStart():
		ways = nil
	case own.settings.Policy.WhenEmpty && o.HasPast():
		ways = own.waysOut(cmp.Or(o.Past.Bucket, own.placeOfSnapshots()))
	}

	mayBootstrap := own.settings.Policy.WhenEmpty || (own.hasPermit && !own.latest.Exists)
	awaitsBootstrap := isEmpty && hasNoAnswer && mayBootstrap && ways == nil
	if n := len(o.Disk.Archives); n > 0 && ways != nil {
		ways = advice.Of("%s has its earlier data, which may be newer than any snapshot; %s", o.Disk.Archives[n-1], ways)
	}

	reworded := exit.With(failed.Code, failed.Err) // without a form, which would hide the new hint
	switch {
	case awaitsBootstrap && o.Disk.Short != "":
		return exit.With(failed.Code, errors.New("this host has no data, and no room for a member")).
			WithHint(advice.Join(" ", o.Disk.StepsBeforeJoin()...))
	case awaitsBootstrap && own.isRefused:
		return exit.With(failed.Code, errors.New("this host has no data, and the last start of its etcd was refused")).
			WithHintf("to see why, run: `elastic-etcd plan`")
	case awaitsBootstrap && isUnlisted(own.settings):
		return exit.With(failed.Code, errors.New("this host has no data, and no member answers: "+
			"it is not in its own list of hosts, so it can only join a cluster of the listed ones")).
			WithHintf("start those hosts, or correct the list")
	case awaitsBootstrap: // the program at the peer ports is elastic-etcd, which offers its proof
		return own.explainBootstrapWait(failed.Code, cmp.Or(unit, generator.DefaultUnit))
	case isEmpty && own.isAwaited(o):
		return exit.With(failed.Code, errors.New("this host has lost its data, and the others wait for it to bootstrap an empty cluster")).
			WithHintf("to complete that fresh start, %s", own.afresh)
	case isEmpty && hasNoAnswer && ways == nil && own.latest.Exists: // as after setup --no-start
		return reworded.WithHint(advice.Join("; ", failed.Hint.Or(advice.Text("start the members")), own.previewRestore()))
	case isEmpty && hasNoAnswer && ways == nil && own.othersAreNew:
		return own.explainMissingNew(failed.Code)
	case !isEmpty || !hasNoAnswer || ways == nil:
		return err
	case o.Past.Unread != "":
		return reworded.WithHintf("this host does not bootstrap until it can see whether it has snapshots (%s); %s", o.Past.Unread, ways)
	}
	return reworded.WithHintf("this host has lost its data, and joins once the other members run; %s", ways).
		WithForm(own.lostDataForm(o))
}

// explainBootstrapWait is the error of a host that waits for the proofs of the other listed hosts.
func (own OwnHost) explainBootstrapWait(code int, unit string) error {
	const cause = "it bootstraps the cluster once all listed hosts have shown that they have none either"
	steps := []advice.Advice{advice.Of("to see which hosts it waits for, run: `systemctl status %s`", unit)}
	if len(own.peers.Unlisted) > 0 {
		steps = append(steps, advice.Of("if one of them has been replaced, %s", own.afresh))
	}

	return exit.With(code, errors.New("this host has no data, and no member answers: "+cause)).
		WithHint(advice.Join("; ", steps...)).
		WithForm(advice.Form{
			Verdict: "This host has no data, and waits for the other listed hosts",
			Cause:   "No member answers, so " + cause + ".",
			Steps:   steps,
		})
}

// explainMissingNew is the error of a host that may only join, while the other listed hosts wait for its proof.
func (own OwnHost) explainMissingNew(code int) error {
	const cause = "the other listed hosts wait to bootstrap a cluster, but this host has no --new, so it can only join one"
	step := advice.Of("only if the cluster has never run, run on this host: `elastic-etcd setup --new`").If(advice.AsStated)
	if own.settings.Policy.HasHook {
		step = advice.Of("only if the cluster has never run, add --new to the hook, and run: "+
			"`systemctl daemon-reload && systemctl restart %s`", own.unit()).If(advice.AsStated)
	}

	return exit.With(code, errors.New("this host has no data: "+cause)).WithHint(step).WithForm(advice.Form{
		Verdict: "The cluster has not started, because this host has no --new",
		Cause:   "The other listed hosts bootstrap it only together with this one.",
		Steps:   []advice.Advice{step},
	})
}

// lostDataForm returns the layout for a terminal of the error that this host has lost its data. Its first step is to
// start the other hosts, because their data is newer than any backup.
func (own OwnHost) lostDataForm(o joiner.Observation) advice.Form {
	form := advice.Form{
		Verdict: "This host has lost its data, and no member answers",
		Effect:  "Unless only this host is cut off, the cluster serves no clients.",
		Steps: []advice.Advice{
			advice.Of("if the other hosts still have their data, start them, and check etcd there. " +
				"This host then joins by itself, and nothing is lost."),
		},
	}

	if n := len(o.Disk.Archives); n > 0 {
		form.Cause = o.Disk.Archives[n-1] + " has its earlier data, which may be newer than any snapshot."
	}

	form.Steps = append(form.Steps, own.restoreFrom(cmp.Or(o.Past.Bucket, own.placeOfSnapshots()), own.unit()),
		advice.Of("only if you can do without all keys, and want an empty cluster, %s", own.afresh))
	return form
}

// isUnlisted reports whether this host's peer URLs are known, and are missing from its list of hosts. Without
// Policy.Announces, they are only etcd's default, which identifies no host.
func isUnlisted(s settings.Settings) bool {
	isListed := func(url string) bool { return slices.Contains(s.Sources.Listed, url) }
	return s.Policy.Announces && !slices.ContainsFunc(s.Policy.PeerURLs, isListed)
}
