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

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// Observe reads the data directory, queries the discovery sources, and probes every member that they lead to. It also
// stores the result in h.Last.
//
// On a host with our etcd packages, the observation determines which package to run. The checks of the data and of the
// settings depend on the etcd version, so Observe starts over if the selection has changed.
func (h *Host) Observe(ctx context.Context) (joiner.Observation, error) {
	if h.Observer != nil {
		o, err := h.Observer.Observe(ctx, h.Settings)
		if err == nil {
			h.Last = o
		}
		return o, err
	}

	o, err := h.observe(ctx)
	if err != nil || h.Etcd.Packages == nil {
		return o, err
	}

	if o, err = settleChoice(ctx, o, h.chooseEtcd, h.observe); err != nil {
		return o, err
	}

	isNewFault := h.nextVersion.recordFault(h.Etcd.Chosen, o, h.versionsIn(o))
	if isNewFault {
		return h.Observe(ctx)
	}

	o.EtcdLacks = h.Etcd.Lack(o.EtcdVersion)
	h.Last = o
	return o, nil
}

// maxChoices ends settleChoice if the cluster keeps appearing and disappearing.
const maxChoices = 5

// settleChoice observes until an observation confirms the etcd with which it was made. A single repetition is not enough:
// an observation that misses the cluster selects the unit's own etcd, which the next one might refuse as too old.
func settleChoice(ctx context.Context, o joiner.Observation, choose func(context.Context, joiner.Observation) bool, observe ObserveFunc) (joiner.Observation, error) {
	for range maxChoices {
		hasChanged := choose(ctx, o)
		if !hasChanged {
			break
		}

		var err error
		if o, err = observe(ctx); err != nil {
			return o, err
		}
	}
	return o, nil
}

// chooseEtcd selects the etcd that fits an observation.
func (h *Host) chooseEtcd(ctx context.Context, o joiner.Observation) (hasChanged bool) {
	var restore joiner.Version
	if r := h.Settings.Policy.Restore; r != nil {
		restore = r.Version
	}

	before := h.Etcd.Binary
	h.Etcd.Choose(ctx, h.versionsIn(o), restore)
	h.Settings.Etcd = h.Etcd.Source
	return h.Etcd.Binary != before
}

func (h *Host) versionsIn(o joiner.Observation) joiner.Versions {
	return h.nextVersion.amend(o.Versions(h.Settings.Policy))
}

// observe makes one observation with the etcd binary that is currently selected.
func (h *Host) observe(ctx context.Context) (joiner.Observation, error) {
	var o joiner.Observation
	var err error
	o.EtcdRelease = h.etcdVersion(ctx)
	o.EtcdVersion = o.EtcdRelease.Version

	h.Disk.Etcd = o.EtcdVersion
	h.Disk.Lenient = h.Settings.Policy.LenientData
	if o.Disk, err = h.ReadDisk(); err != nil {
		return o, readRefusal(err)
	}

	o.Discovery, o.Hints = h.querySources(ctx, o.Disk)
	o.Discovery = o.Discovery.After(h.Last.Discovery)
	for _, hint := range o.Hints {
		h.warnOnce(hint.Source, hintWarning(hint))
	}

	selfCheck := h.startPreflight(ctx, o)
	proofs := h.startAskingProofs(ctx)
	original := searchOriginal(ctx, h.Probes, o.Disk)
	targets := h.targets(o)
	h.observationCount++
	if targets.Restores {
		o.Sightings = h.surveyBeforeRestore(ctx, targets.Known, o)
		o.Disk.Short = "" // datadir.Room has checked the space, and counts the leftovers of a killed restore as free
	}

	if targets.Restores || h.startsRestoredData(o.Disk) {
		o.Disk.NoArchive = datadir.NoArchiveToRestore(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir, o.Disk)
	}

	addProbed(&o, h.probe(ctx, targets, o.Disk))
	if s, _ := joiner.StatusOf(h.Settings.Policy, o); s.Slow && h.Settings.Patient && !h.hasBeenPatient {
		h.hasBeenPatient = true
		targets.SlowTimeout = slowTimeout
		addProbed(&o, h.Probes.Look(ctx, targets))
	}

	o = h.withInitialMembers(ctx, o)
	o.Preflight = <-selfCheck
	o.EmptyHosts = <-proofs
	o.AskedForClaim = h.proofs.prover.HasYielded()

	original.addTo(&o, h.Settings.Policy)
	if h.hasStartedDuring(o) {
		return h.observe(ctx)
	}

	if err := h.refreshSettings(ctx, o); err != nil {
		return o, err
	}

	h.addStartFacts(ctx, &o)
	h.addTimeoutsIfLeader(ctx, o)
	o.RanAlone = ranAlone(h.Settings, o.Disk)
	o.Forgotten = h.registrationMissingFor(o)
	o.Saved = h.lastSnapshot.isRecentFor(o.Clusters)
	h.Last = o
	return o, nil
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
func (h *Host) targets(o joiner.Observation) etcdapi.Where {
	p := h.Settings.Policy
	d := o.Disk

	w := Where(o.Discovery, o.Hints, h.observationCount)
	w.Data = d.ClusterID
	w.Self = d.MemberID
	w.Known = d.Members
	w.Resumes = h.decidesStart
	w.Restore = d.Restore
	w.Running = d.Running
	w.OnlyMembers = !h.Settings.Patient && p.Restore == nil
	w.RecordsMembers = h.Settings.PeersFile() != ""
	w.Plain = secrets.MigratesFromHTTP(h.Settings, d.Members)

	if d.Unread != "" { // the data is unreadable, so ask the running etcd for the members
		w.OwnClients = h.Settings.OwnClientURLs
	}

	// The data lists all current members. The discovery token also lists initial members whose hosts are gone. Skip
	// those during a power-off, because each observation would wait for them while the cloud's grace period runs out.
	if p.PowersOff && d.State == joiner.DiskData {
		w.Registered = nil
	}

	if h.startsRestoredData(d) { // the hosts of the former members may have restored a snapshot too
		w.Known = slices.Concat(w.Known, datadir.ReadReceipt(p.DataDir).Members)
	}

	if r := p.Restore; r != nil { // this host's data may come from an earlier restore
		w.Data = cmp.Or(r.Cluster, w.Data)
		w.Self = cmp.Or(r.Member, w.Self)
		w.Known = p.FormerMembers(d)
		w.Restores = true
	}

	observesFromOutside := h.Settings.FindsSuccessor && d.MemberID == 0
	if p.FollowsSuccessor(o.Discovery) || observesFromOutside {
		w.SuccessionKeys = h.Settings.CAs.SuccessionKeys()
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
func (h *Host) startsRestoredData(d joiner.Disk) bool { return d.NeverStarted && h.decidesStart }

// addStartFacts adds what decides whether this host's etcd could start in the observed clusters.
func (h *Host) addStartFacts(ctx context.Context, o *joiner.Observation) {
	for _, c := range o.Clusters {
		// Only a start warns that it ignores the cluster-wide size, because status has a line for that.
		if warning := c.SizeWarning(); h.decidesStart && warning != "" {
			h.warnOnce(joiner.SizeKey, warning)
		}
	}

	resumes := h.decidesStart && o.Disk.State == joiner.DiskData // do not delay the start of a host with data
	comparesQuotas := o.Preflight.Quota.Bytes != 0 && !o.Disk.Running && !resumes
	if comparesQuotas {
		h.quotas.addTo(ctx, h.Probes, o.Clusters)
	}

	h.issueCertificateToJoin(ctx, *o)
	if o.Disk.State != joiner.DiskData && !o.Disk.Running { // a host with data starts regardless of the results
		o.Preflight.Peers = h.ProbePeerPorts(ctx, *o)
	}

	h.addProxyFacts(ctx, o)
	h.addEviction(ctx, o)
	o.EtcdMissing = h.Etcd.HasDisappeared(o.EtcdRelease)
	o.EtcdLate = h.Etcd.TemporaryError()
	if !o.Disk.Running { // otherwise no etcd is about to start
		for i, c := range o.Clusters {
			if o.LeavesV2(c) { // this host's etcd is too new to support the data of the v2 API
				o.Clusters[i].V2 = h.Probes.V2Data(ctx, c.ID)
			}
		}
		h.addUpgradeFacts(ctx, o)
	}
}

// registrationMissingFor returns how long the discovery service has lacked a registration that it
// had acknowledged, or 0.
func (h *Host) registrationMissingFor(o joiner.Observation) joiner.Duration {
	switch {
	case !o.HasForgotten():
		h.missingSince = time.Time{}
		return 0
	case h.missingSince.IsZero():
		h.missingSince = time.Now()
	}
	return joiner.Duration(time.Since(h.missingSince))
}

// etcdVersion returns the version of the etcd that would start now. If that is unknown, it warns
// once for each cause.
func (h *Host) etcdVersion(ctx context.Context) joiner.Release {
	v, err := h.Etcd.Release(ctx)
	if err != nil && ctx.Err() == nil {
		h.warnOnce(EtcdUnknown, fmt.Sprintf("%s: %v", EtcdUnknown, err))
	}
	return v
}

// EtcdUnknown begins the warning that the version of this host's etcd could not be determined.
const EtcdUnknown = "the etcd version of this host is unknown"

// startPreflight checks the settings of this host in the background, while the members are probed.
func (h *Host) startPreflight(ctx context.Context, o joiner.Observation) <-chan joiner.Preflight {
	found := make(chan joiner.Preflight, 1)
	go func() {
		f := joiner.Preflight{
			Slips:      h.Settings.SyntaxErrors,
			Quota:      h.Settings.Next.Quota(),
			Unresolved: preflight.Unresolved(ctx, net.DefaultResolver, h.Settings.Policy.PeerURLs),
		}
		f.Certificate, f.CertificateEnds = h.Settings.Next.Certificate(h.Settings.OwnCerts, h.Settings.Policy.PeerURLs, o.EtcdVersion, time.Now())

		faults, cautions := h.startCheck.run(ctx, h.Settings, &h.Etcd, o)
		f.Unstartable = faults
		f.Doubts = slices.Concat(h.Settings.StartWarnings, cautions)

		if h.CheckConfigWritable != nil {
			if err := h.CheckConfigWritable(); err != nil {
				f.Undeliverable = err.Error()
				f.UndeliverableForGood = !exit.Temporary(err)
			}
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

	v := h.Probes.V2Data(ctx, c.ID)
	if v.At == "" && d.ClusterID == c.ID {
		v = OwnV2(h.Settings.Policy, d)
	}
	if text := v.NotInSnapshot(); text != "" {
		h.Reporter.Log.Warn(text)
	}
}

// AddElectionTimeouts fills in the election timeouts of the members of c, which affect the choice of the next leader. It
// reads them only once. They are not signed, but can only change which healthy voter is chosen.
func (h *Host) AddElectionTimeouts(ctx context.Context, c joiner.Cluster) {
	hasChoice := c.API == "v3" && len(c.Members) > 2
	if hasChoice && h.hostInfo == nil {
		ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
		defer cancel()
		h.hostInfo, _ = hostinfo.ReadAll(ctx, h.Store(c.ID))
		if h.hostInfo == nil {
			h.hostInfo = map[joiner.ID]hostinfo.Info{} // do not delay every observation
		}
	}

	for i, m := range c.Members {
		c.Members[i].Details.ElectionTimeout = joiner.Duration(h.hostInfo[m.ID].ElectionTimeout())
	}
}

// addTimeoutsIfLeader adds the election timeouts if a decision may transfer the leadership away from this host.
func (h *Host) addTimeoutsIfLeader(ctx context.Context, o joiner.Observation) {
	for _, c := range o.Clusters {
		leads := o.Disk.Running && c.Leader == o.Disk.MemberID
		if h.deciding && leads {
			h.AddElectionTimeouts(ctx, c)
		}
	}
}
