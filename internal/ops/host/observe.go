package host

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/preflight"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Observe reads the data directory, queries the discovery sources, and probes every member that they lead to. It
// returns the status of this host's cluster, and the observation behind it. It writes nothing.
func (h *Host) Observe(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	o, err := h.api.Observer.Observe(ctx, h.Settings())
	s, _ := joiner.StatusOf(h.settings.Policy, o)
	return s, o, err
}

// ObservePatiently is like Observe, but gives slow members more time (see slowTimeout), and also waits for addresses
// that belong to no member. Later observations of this Host remain patient.
func (h *Host) ObservePatiently(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	h.settings.Patient = true
	return h.Observe(ctx)
}

// Scanner makes the observations of a Host. One scan has four stages: Read, Probe, Complete and WithPeerPorts. They
// are separate because a start has work of its own between them.
type Scanner struct {
	host     *Host
	settings *settings.Settings
	api      *Connections

	count          int       // the number of scans so far
	missingSince   time.Time // when the discovery service was first seen to lack an acknowledged registration
	hasAskedPeers  bool      // the recorded peers; see probe
	hasBeenPatient bool      // slow members have had their slowTimeout
	crashes        int       // the consecutive scans that skipsCrashedEtcd has discarded

	// The results that later scans reuse.
	token         joiner.Discovery // stays valid while the discovery service is unreachable
	peerProbe     peerProbe
	startCheck    startCheck
	quotas        quotas
	nextVersion   nextVersion
	bucketListing bucketListing
	keys          diskComparison
	sample        joiner.Divergence // the last comparison of the members' keys that had a result
	timeline      timelineCheck
}

// ScanFunc makes one scan, with the etcd binary that is currently selected.
type ScanFunc = func(context.Context) (joiner.Observation, error)

// Observe implements Observer. A Scanner needs no copy of the settings, because it shares them with its Host.
func (sc *Scanner) Observe(ctx context.Context, _ settings.Settings) (joiner.Observation, error) {
	return sc.observeWith(ctx, sc.scan)
}

// observeWith repeats a scan until it was made with the right etcd binary.
//
// On a host with our etcd packages, the observation determines which package to run. The checks of the data and of the
// settings depend on the etcd version, so it starts over if the selection has changed.
func (sc *Scanner) observeWith(ctx context.Context, scan ScanFunc) (joiner.Observation, error) {
	etcd := &sc.host.etcd
	o, err := scan(ctx)
	if err != nil || etcd.Packages == nil {
		return o, err
	}

	if o, err = settleChoice(ctx, o, sc.chooseEtcd, scan); err != nil {
		return o, err
	}

	isNewFault := sc.nextVersion.recordFault(etcd.Chosen, o, sc.versionsIn(o))
	if isNewFault {
		// The package of the next minor version cannot start on this host, so choose again without it.
		return sc.observeWith(ctx, scan)
	}

	o.EtcdLacks = etcd.Lack(o.EtcdVersion)
	return o, nil
}

// maxChoices ends settleChoice if the cluster keeps appearing and disappearing.
const maxChoices = 5

// settleChoice observes until an observation confirms the etcd with which it was made. A single repetition is not enough:
// an observation that misses the cluster selects the unit's own etcd, which the next one might refuse as too old.
func settleChoice(ctx context.Context, o joiner.Observation, choose func(context.Context, joiner.Observation) bool, scan ScanFunc) (joiner.Observation, error) {
	for range maxChoices {
		hasChanged := choose(ctx, o)
		if !hasChanged {
			break
		}

		var err error
		if o, err = scan(ctx); err != nil {
			return o, err
		}
	}
	return o, nil
}

// chooseEtcd selects the etcd that fits an observation.
func (sc *Scanner) chooseEtcd(ctx context.Context, o joiner.Observation) (hasChanged bool) {
	var restore joiner.Version
	if r := sc.settings.Policy.Restore; r != nil {
		restore = r.Version
	}

	before := sc.host.etcd.Binary
	// Choose changes the Binary and the Chosen package of the host's etcd, so the next scan uses them.
	sc.host.etcd.Choose(ctx, sc.versionsIn(o), restore)
	sc.settings.Etcd = sc.host.etcd.Source
	return sc.host.etcd.Binary != before
}

func (sc *Scanner) versionsIn(o joiner.Observation) joiner.Versions {
	return sc.nextVersion.amend(o.Versions(sc.settings.Policy))
}

func (sc *Scanner) scan(ctx context.Context) (joiner.Observation, error) {
	for {
		o, err := sc.Read(ctx)
		if err != nil {
			return o, err
		}
		if o, isCurrent := sc.Probe(ctx, o); isCurrent {
			return sc.WithPeerPorts(ctx, sc.Complete(ctx, o)), nil
		}
	}
}

// Read begins an observation with the version of etcd, the data directory and the answers of the discovery sources.
func (sc *Scanner) Read(ctx context.Context) (o joiner.Observation, err error) {
	o.EtcdRelease = sc.host.etcdVersion(ctx)
	o.EtcdVersion = o.EtcdRelease.Version

	sc.host.disk.Etcd = o.EtcdVersion
	sc.host.disk.Lenient = sc.settings.Policy.LenientData
	if o.Disk, err = sc.host.ReadDisk(); err != nil {
		return o, readRefusal(err)
	}

	o.Discovery, o.Hints = sc.querySources(ctx, o.Disk)
	// If the discovery service is unreachable, After keeps the registrations from the previous scan.
	o.Discovery = o.Discovery.After(sc.token)
	for _, hint := range o.Hints {
		sc.host.WarnOnce(hint.Source, hintWarning(hint))
	}
	return o, nil
}

// Probe adds the answers of the members, and checks this host's settings meanwhile. If the result is not current,
// because this host's etcd has started or crashed during the probe, the scan has to begin again.
func (sc *Scanner) Probe(ctx context.Context, o joiner.Observation) (_ joiner.Observation, isCurrent bool) {
	selfCheck := sc.startPreflight(ctx, o)
	original := searchOriginal(ctx, sc.api.Probes, o.Disk)
	targets := sc.targets(o)
	sc.count++
	if targets.Restores {
		o.Sightings = sc.surveyBeforeRestore(ctx, targets.Known, o)
	}

	addProbed(&o, sc.probe(ctx, targets, o.Disk))
	if s, _ := joiner.StatusOf(sc.settings.Policy, o); s.Slow && sc.settings.Patient && !sc.hasBeenPatient {
		sc.hasBeenPatient = true
		targets.SlowTimeout = slowTimeout
		addProbed(&o, sc.api.Probes.Look(ctx, targets))
	}

	o = sc.withPast(ctx, o.WithOneList(sc.settings.Policy))
	if !targets.Restores { // datadir.Room knows the size of the snapshot, and what a killed restore has left
		o.Disk.Short = sc.host.shortageToJoin(ctx, o)
	}
	o.Preflight = <-selfCheck
	original.addTo(&o, sc.settings.Policy)
	if sc.hasStartedDuring(o) {
		return o, false
	}
	return o, !sc.skipsCrashedEtcd(ctx, o)
}

// Complete adds the facts that depend on the members' answers.
func (sc *Scanner) Complete(ctx context.Context, o joiner.Observation) joiner.Observation {
	sc.addStartFacts(ctx, &o)
	o.Keys = sc.compareDisk(ctx, o)
	o.HasOtherTimeline = sc.hasOtherTimeline(o.Disk)
	if !o.Disk.Running {
		o = sc.WithSelfRepair(ctx, o)
	}
	o.Divergence = sc.divergence(ctx, o)
	o.RunsElsewhere = sc.memberOfOtherMachine(ctx, o)
	o.RanAlone = ranAlone(sc.host.Settings(), o.Disk)
	o.Forgotten = sc.registrationMissingFor(o)
	sc.token = o.Discovery
	return o
}

// WithPeerPorts adds whether the members' peer ports accept this host's etcd, with the certificate that it has now.
func (sc *Scanner) WithPeerPorts(ctx context.Context, o joiner.Observation) joiner.Observation {
	mayJoin := o.Disk.State != joiner.DiskData || o.SelfRepair != nil
	if mayJoin && !o.Disk.Running { // a host that resumes starts regardless of the results
		o.Preflight.Peers = sc.ProbePeerPorts(ctx, o)
	}
	return o
}

// ReadToken queries the discovery service, and waits for its answer. A scan on a member does not wait for it (see
// querySources). ReadToken reports whether the service has answered. If so, later scans fall back to those
// registrations.
func (sc *Scanner) ReadToken(ctx context.Context) (hasAnswered bool) {
	d := sc.api.Sources.Bootstrapping.Look(ctx)
	if d.Error == "" {
		sc.token = d
	}
	return d.Error == ""
}

// slowTimeout is how long a patient command waits once more for slow members. status must end within eight seconds
// even if they are frozen.
const slowTimeout = 4500 * time.Millisecond

func addProbed(o *joiner.Observation, probed etcdapi.Snapshot) {
	o.Discovery.Checked = probed.Checked
	o.Discovery.Successors = probed.Successors
	o.Disputes = probed.Disputes
	o.Recoveries = probed.Recoveries
	o.Clusters = probed.Clusters
	o.Views = probed.Views
	o.Failures = probed.Failures
	o.Contacts = probed.Contacts
	o.Named = probed.Named
}

// targets returns where to look for the cluster, given the data and the answers of the sources in o.
//
// A restored cluster has a new ID, so a token does not lead to it. It counts as the token's cluster only if it has a
// successor record, which is a signed statement that it replaces that cluster. SuccessionKeys verify such a record.
func (sc *Scanner) targets(o joiner.Observation) etcdapi.Where {
	p := sc.settings.Policy
	d := o.Disk

	w := Where(o.Discovery, o.Hints, sc.count)
	w.Data = d.ClusterID
	w.Self = d.MemberID
	w.Known = d.Members
	w.Resumes = sc.host.options.Starts
	w.Restore = d.Restore
	w.Running = d.Running
	w.OnlyMembers = !sc.settings.Patient && p.Restore == nil
	w.RecordsMembers = sc.settings.PeersFile() != ""
	w.Plain = secrets.MigratesFromHTTP(sc.host.Settings(), d.Members)

	if d.Unread != "" { // the data is unreadable, so ask the running etcd for the members
		w.OwnClients = sc.settings.OwnClientURLs
	}

	// The data lists all current members. The discovery token also lists initial members whose hosts are gone. Skip
	// those during a power-off, because each observation would wait for them while the cloud's grace period runs out.
	if p.PowersOff && d.State == joiner.DiskData {
		w.Registered = nil
	}

	if sc.startsRestoredData(d) { // the hosts of the former members may have restored a snapshot too
		w.Known = slices.Concat(w.Known, datadir.ReadReceipt(p.DataDir).Members)
	}

	if r := p.Restore; r != nil { // this host's data may come from an earlier restore
		w.Data = cmp.Or(r.Cluster, w.Data)
		w.Self = cmp.Or(r.Member, w.Self)
		w.Known = p.FormerMembers(d)
		w.Restores = true
	}

	observesFromOutside := sc.settings.FindsSuccessor && d.MemberID == 0
	if p.FollowsSuccessor(o.Discovery) || observesFromOutside {
		w.SuccessionKeys = sc.settings.CAs.SuccessionKeys()
	}

	return w
}

// OwnAddresses returns where etcdapi.API.ConnectOwn finds the member that runs on this host's data.
func OwnAddresses(s settings.Settings, d joiner.Disk) etcdapi.Where {
	return etcdapi.Where{
		Data:       d.ClusterID,
		Self:       d.MemberID,
		Known:      d.Members,
		Running:    d.Running,
		OwnClients: s.OwnClientURLs,
		Plain:      secrets.MigratesFromHTTP(s, d.Members),
	}
}

// startsRestoredData reports whether this command decides the first start after a restore.
func (sc *Scanner) startsRestoredData(d joiner.Disk) bool {
	return d.NeverStarted && sc.host.options.Starts
}

// addStartFacts adds what decides whether this host's etcd could start in the observed clusters.
func (sc *Scanner) addStartFacts(ctx context.Context, o *joiner.Observation) {
	resumes := sc.host.options.Starts && o.Disk.State == joiner.DiskData // do not delay the start of a host with data
	comparesQuotas := o.Preflight.Quota.Bytes != 0 && !o.Disk.Running && !resumes
	if comparesQuotas {
		sc.quotas.addTo(ctx, sc.api.Probes, o.Clusters)
	}

	sc.addEviction(ctx, o)
	o.EtcdMissing = sc.host.etcd.HasDisappeared(o.EtcdRelease)
	o.EtcdLate = sc.host.etcd.TemporaryError()
	if !o.Disk.Running { // otherwise no etcd is about to start
		for i, c := range o.Clusters {
			if o.LeavesV2(c) { // this host's etcd is too new to support the data of the v2 API
				o.Clusters[i].V2 = sc.api.Probes.V2Data(ctx, c.ID)
			}
		}
		sc.addUpgradeFacts(ctx, o)
	}
}

// registrationMissingFor returns how long the discovery service has lacked a registration that it
// had acknowledged, or 0.
func (sc *Scanner) registrationMissingFor(o joiner.Observation) joiner.Duration {
	switch {
	case !o.HasForgotten():
		sc.missingSince = time.Time{}
		return 0
	case sc.missingSince.IsZero():
		sc.missingSince = time.Now()
	}
	return joiner.Duration(time.Since(sc.missingSince))
}

// etcdVersion returns the version of the etcd that would start now. If that is unknown, it warns
// once for each cause.
func (h *Host) etcdVersion(ctx context.Context) joiner.Release {
	v, err := h.etcd.Release(ctx)
	if err != nil && ctx.Err() == nil {
		h.WarnOnce(EtcdUnknown, fmt.Sprintf("%s: %v", EtcdUnknown, err))
	}
	return v
}

// EtcdUnknown begins the warning that the version of this host's etcd could not be determined.
const EtcdUnknown = "the etcd version of this host is unknown"

// startPreflight checks the settings of this host in the background, while the members are probed.
func (sc *Scanner) startPreflight(ctx context.Context, o joiner.Observation) <-chan joiner.Preflight {
	found := make(chan joiner.Preflight, 1)
	go func() {
		f := joiner.Preflight{
			Slips:      sc.settings.SyntaxErrors,
			Quota:      sc.settings.Next.Quota(),
			Unresolved: preflight.Unresolved(ctx, net.DefaultResolver, sc.settings.Policy.PeerURLs),
		}
		f.Certificate, f.CertificateEnds = sc.settings.Next.Certificate(sc.settings.OwnCerts, sc.settings.Policy.PeerURLs, o.EtcdVersion, time.Now())

		faults, cautions := sc.startCheck.run(ctx, sc.host.Settings(), &sc.host.etcd, o)
		f.Unstartable = faults
		f.Doubts = slices.Concat(sc.settings.StartWarnings, cautions)

		if sc.settings.Rejoins {
			sc.addFirstStartFault(&f)
		}
		found <- f
	}()

	return found
}

// quotas holds the database quota of each member that has been asked for it. Only etcd before 3.6 needs that request.
type quotas map[joiner.ID]int64

// addTo fills in the quotas of the members. It asks each member only once.
func (q quotas) addTo(ctx context.Context, api Probes, clusters []joiner.Cluster) {
	for _, c := range clusters {
		unasked := filter.Drop(c.Members, func(m joiner.Member) bool {
			_, asked := q[m.ID]
			return asked || m.Details.DBSize == 0 || m.Details.DBQuota != 0
		})
		if len(unasked) > 0 {
			for _, m := range api.WithQuotas(ctx, unasked) {
				q[m.ID] = m.Details.DBQuota
			}
		}
		for i, m := range c.Members {
			c.Members[i].Details.DBQuota = cmp.Or(m.Details.DBQuota, q[m.ID])
		}
	}
}

// OwnQuotaWarning returns a warning if the database in the data directory reaches the quota of the etcd that is about
// to start on it. Otherwise it returns "".
func OwnQuotaWarning(s settings.Settings) string {
	path := filepath.Join(s.Policy.DataDir, "member", "snap", "db")
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	return s.Next.Quota().Warning("the database "+path, info.Size())
}

// OwnV2 returns the v2 data in this host's data directory, even while etcd runs on it.
func OwnV2(p joiner.Policy, d joiner.Disk) joiner.V2Data {
	if d.State != joiner.DiskData || !d.Running {
		return d.V2
	}
	return datadir.ReadV2(p.DataDir, p.WALDir)
}

// WarnOfV2 warns if the cluster has v2 data, which a snapshot does not include. If no member
// reports on it, this host's data directory is consulted instead.
func (h *Host) WarnOfV2(ctx context.Context, c joiner.Cluster, d joiner.Disk) {
	if !c.MayHaveV2() {
		return
	}

	v := h.api.Probes.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = OwnV2(h.settings.Policy, d)
	}
	if text := v.NotInSnapshot(); text != "" {
		h.Log().Warn(text)
	}
}

// AddElectionTimeouts fills in the election timeouts of the members of c, which affect the choice of the next leader.
// It changes the caller's slice c.Members. The values come from the host info, the key in which each host publishes its
// state, and are read only once per decision. They are not signed, but can only change which healthy voter is chosen.
func (h *Host) AddElectionTimeouts(ctx context.Context, c joiner.Cluster) {
	if hasChoice := c.API == "v3" && len(c.Members) > 2; !hasChoice {
		return
	}

	info := h.cachedHostInfo(ctx, c.ID)
	for i, m := range c.Members {
		c.Members[i].Details.ElectionTimeout = joiner.Duration(info[m.ID].ElectionTimeout())
	}
}

// cachedHostInfo reads what the hosts have published once per decision, even if that fails, so that it does not delay
// every observation.
func (h *Host) cachedHostInfo(ctx context.Context, cluster joiner.ID) map[joiner.ID]hostinfo.Info {
	if h.hostInfo == nil {
		ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
		defer cancel()
		h.hostInfo, _ = hostinfo.ReadAll(ctx, h.Store(cluster))
	}
	if h.hostInfo == nil {
		h.hostInfo = map[joiner.ID]hostinfo.Info{}
	}
	return h.hostInfo
}
