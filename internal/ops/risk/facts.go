package risk

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts is the input of the rules. A zero value means that a fact is unknown, and an unknown fact never causes a risk.
type Facts struct {
	Now time.Time
	// Status also includes the quotas, the state of auth, the problem of the token and the divergence.
	Status joiner.Status
	// Failures and Disk are copied from the observation.
	Failures []joiner.Failure
	Disk     joiner.Disk
	Policy   joiner.Policy
	Seen     joiner.Observation

	// Package diagnosis sets the following.

	// NoStatus is why this host has no quorum of its cluster, or no access to it. It is nil if it has both.
	NoStatus *exit.Error
	// Unadopted is nil on a configured host.
	Unadopted *firstaid.Host
	Faults    StartFaults

	// The following fields describe this host. The election timeouts of the other hosts are in HostInfo.
	ElectionTimeout time.Duration
	Size            int // the configured cluster size; less than 1 if none is configured
	Group           bool
	HasSecret       bool // the certificates come from a secret
	SignsOnly       bool // there is a secret, which only signs
	DeclinesAuth    bool
	CertLifetime    time.Duration // of the certificates that are derived from the secret
	Unit            string        // etcd's systemd unit
	Units           map[string]generator.State
	Certificates    []host.Certificate
	OwnAuth         datadir.Auth // as in this host's database
	Firewall        []firewall.Finding
	OwnHostInfo     *hostinfo.Host  // this host's current state, which is newer than its entry in HostInfo
	LeftArchives    []string        // the paths of the data that this host archived after power-offs
	ExpiredClients  []incident.Line // the connections that etcd has rejected within rejectionWindow, oldest first
	Proxy           proxyenv.Facts  // the proxy settings of the running etcd: see ReadProxy

	Setup render.HostSetup

	HasHook bool // etcd's unit runs apply, whose flags setup cannot change
	// HasOnlyHook means that etcd's unit runs apply, and that neither this hook nor adopt has added all timers.
	HasOnlyHook bool
	OnlyRenews  bool // the hook has started only the renewal of the certificates
	// HiddenData is why the timers cannot see the data of this host's member, or nil.
	HiddenData *exit.Error
	// TimersOwner is the unit for which the timers work in place of HookedUnit, or "".
	TimersOwner, HookedUnit string
	FixedList               FixedList

	// UsesToken means that this host finds its cluster by a discovery token. Only GatherForChange sets it.
	UsesToken bool
	// RequiresCertificates means that no other host can use this member without a client certificate.
	RequiresCertificates bool

	// These maps have an entry for each member that answered. HealthSample has the values from its /metrics endpoint.
	// ClockAhead is a lower bound on how far the member's clock is ahead of this host's.
	ClockAhead   map[joiner.ID]time.Duration
	HealthSample map[joiner.ID]etcdapi.HealthSample
	AnswerTime   map[joiner.ID]time.Duration
	RoundTrip    map[joiner.ID]time.Duration // from this host

	// Crashing has the members whose etcd keeps exiting, according to the health history. Gather does not set it.
	Crashing []joiner.ID

	// UnsharedWrites is the result of unsharedWrites.
	UnsharedWrites int64
	// PeerFaults is the result of ReadPeerFaults. Gather does not set it.
	PeerFaults []joiner.Fault
	// Etcd has the settings of this host's etcd.
	Etcd etcdconf.Config

	// Job is this host's unfinished command. Gather does not set it.
	Job statedir.Job
	// Interrupted is the result of ReadInterrupted.
	Interrupted rollout.Task

	// Outlook has the later operations that would fail. Gather does not set it.
	Outlook Outlook

	// IsPartial reports that the time ran out, so that a risk may have gone unnoticed.
	IsPartial bool

	// DeadGateways is the result of ports.DeadGateways.
	DeadGateways map[joiner.ID]string

	Settings SettingsFacts
	Backup   snapcatalog.BackupFacts
	// FailedUploads is the result of snapshots.FailedUploads.
	FailedUploads map[joiner.ID]backup.Failure
	// LastUpload is the result of snapshots.LastUpload. The next two fields are set only if that could be read.
	LastUpload backup.Upload
	// LacksUpload reports that this host is a member of a group, and has no bucket or program for its snapshots.
	LacksUpload bool
	// BucketIsEmpty reports that the token is in a bucket, and has no snapshots beside it.
	BucketIsEmpty bool

	// HostInfo is what each host has published about itself in etcd. It is nil if that could not be read.
	HostInfo map[joiner.ID]hostinfo.Info
	Healed   []healing.Event
	Logins   joiner.KeptLogins
	Patroni  []patroni.Cluster

	PatroniUnread string // why the field Patroni may be incomplete
	HeldElections []patroni.Election
	Reboots       []ScheduledReboot // of this host, if it is a member and Patroni uses the cluster
}

// hostInfoOf returns the information about a member's host.
func (f Facts) hostInfoOf(member joiner.ID) hostinfo.Host {
	if member == f.Status.Self && f.OwnHostInfo != nil {
		return *f.OwnHostInfo
	}
	return f.HostInfo[member].Host
}

// maxMembers limits the number of requests, because the member list may be forged.
const maxMembers = 16

// backupTimeout limits the wait for the destination of the snapshots, so that time is left for what the hosts have reported.
func backupTimeout(ctx context.Context) time.Duration {
	const longest = 5 * time.Second
	if deadline, has := ctx.Deadline(); has {
		return min(time.Until(deadline)/2, longest)
	}
	return longest
}

// Observed returns the facts that need no further request.
func Observed(h *host.Host, t *etcdunit.Target, o joiner.Observation) Facts {
	p := h.Settings().Policy
	s, _ := joiner.StatusOf(p, o)
	s = host.KnownStatus(p, o, s)
	f := Facts{
		Now:             time.Now(),
		Status:          s,
		Failures:        o.Failures,
		Disk:            o.Disk,
		Policy:          p,
		Seen:            o,
		Etcd:            h.Settings().EtcdConf,
		ElectionTimeout: host.ElectionTimeout(h.Settings().EtcdConf),
		Size:            p.Size,
		Group:           p.Group,
		HasSecret:       h.Settings().IssuesCertificates(),
		SignsOnly:       h.Settings().SecretMode == settings.SecretSigns,
		DeclinesAuth:    h.Settings().DeclinesAuth,
		Unit:            t.Name,
		Units:           map[string]generator.State{},
		HealthSample:    map[joiner.ID]etcdapi.HealthSample{},
		ClockAhead:      map[joiner.ID]time.Duration{},
		AnswerTime:      map[joiner.ID]time.Duration{},
		RoundTrip:       map[joiner.ID]time.Duration{},
	}
	f.RequiresCertificates = requiresCertificates(h.Settings().EtcdConf)
	f.Setup = DescribeHost(h.Settings(), o)
	f.HasHook = h.Settings().Policy.HasHook
	f.HasOnlyHook = h.Settings().Config.LacksTimers()
	f.TimersOwner = h.Settings().Config.TimersOwner()
	f.HookedUnit = h.Settings().Policy.Unit
	f.OnlyRenews = h.Settings().Config.OnlyRenews()
	f.FixedList = FixedListOf(h.Settings(), o)

	if certs := h.Settings().Certs; certs != nil {
		f.CertLifetime = certs.Lifetime
	}
	return f
}

// Reading says how Gather reads.
type Reading struct {
	// Certificates is the result of host.ReadCertificates, from a caller whose sandbox hides them.
	Certificates []host.Certificate
	// IsThorough lists the destination of the snapshots, which a timer should not do every minute.
	IsThorough bool
}

// Gather reads the facts concurrently. If ctx expires, it returns those that it has read so far. It changes neither h
// nor the cluster, so other reads may run at the same time. It ignores errors, because this host's etcd user may lack
// the permission for some reads.
func Gather(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation, how Reading) Facts {
	g := &gathering{Reading: how, facts: Observed(h, t, o)}
	g.facts.Certificates = how.Certificates
	s := g.facts.Status
	if g.facts.Certificates == nil {
		g.reads.Go(func() {
			found := host.ReadCertificates(h.Settings(), h.Options().Root)
			g.add(func(f *Facts) { f.Certificates = found })
		})
	}

	if o.Disk.State == joiner.DiskData && !h.Settings().IssuesCertificates() {
		g.reads.Go(func() {
			auth, _ := datadir.ReadAuth(h.Settings().Policy.DataDir) // what cannot be read has no users
			g.add(func(f *Facts) { f.OwnAuth = auth })
		})
	}

	canReadKeys := s.Quorum && s.Cluster.API == "v3"
	g.reads.Go(func() {
		log := healing.Log{Dir: statedir.HealedDir(h.Settings().HistoryDir)}
		if canReadKeys {
			log.Cluster = h.Store(s.Cluster.ID)
		}
		events := log.Recent(ctx, time.Now())
		g.add(func(f *Facts) { f.Healed = events })
	})
	g.readMembers(ctx, h.Client(), s)
	g.readHosts(ctx, h, t, s, canReadKeys)
	g.reads.Go(func() { g.readPatroni(ctx, h.Client(), h.Options().Root, s) })
	g.reads.Go(func() {
		problem := tokenstate.FindProblem(ctx, h.API().Sources.Bootstrapping, h.Settings().Policy, o)
		g.add(func(f *Facts) { f.Status.Token = problem })
	})

	if canReadKeys {
		g.readKeys(ctx, h, h.Client(), o, s)
		g.reads.Go(func() { g.readElections(ctx, h.Store(s.Cluster.ID), h.Options().Root) })
	}

	return g.await(ctx)
}

// DescribeHost returns what the advice for members that are down needs to know of this one.
func DescribeHost(s settings.Settings, o joiner.Observation) render.HostSetup {
	p := s.Policy
	setup := render.HostSetup{Unit: p.Unit, Size: p.Size, InGroup: p.Group}
	hasList := o.Discovery.Kind == "" || o.Discovery.Source == joiner.SourceHosts
	if hasList && s.IssuesCertificates() && !p.HasHook {
		setup.SecretFile = s.SecretFile
	}

	for _, dir := range []string{p.WALDir, p.DataDir} {
		if disk, err := diskspace.At(dir); err == nil && disk.HasSize && disk.Free < room.WALFile {
			setup.FullDisk = dir
		}
	}
	return setup
}

func requiresCertificates(etcd etcdconf.Config) bool {
	isOpen := func(url string) bool { return strings.HasPrefix(url, "http://") && !joiner.Loopback(url) }
	verifies := etcd.Get("trusted-ca-file") != "" || etcd.Get("client-cert-auth") == "true"
	return verifies && !slices.ContainsFunc(serving.Listeners(etcd), isOpen)
}

// memberAPI has the requests to single members.
type memberAPI interface {
	HealthSample(ctx context.Context, m joiner.Member) (etcdapi.HealthSample, error)
	RoundTrip(ctx context.Context, m joiner.Member) time.Duration
	WithQuotas(ctx context.Context, members []joiner.Member) []joiner.Member
}

// readMembers reads the metrics of the members. It skips those that did not answer the observation, to avoid another
// timeout.
func (g *gathering) readMembers(ctx context.Context, api memberAPI, s joiner.Status) {
	for _, m := range s.Cluster.Members[:min(len(s.Cluster.Members), maxMembers)] {
		if m.Health.Reached == "" {
			continue
		}
		g.reads.Go(func() {
			asked := time.Now()
			v, err := api.HealthSample(ctx, m)
			if took := time.Since(asked); err == nil {
				g.add(func(f *Facts) { f.HealthSample[m.ID], f.ClockAhead[m.ID], f.AnswerTime[m.ID] = v, v.ClockAhead, took })
				trip := api.RoundTrip(ctx, m)
				g.add(func(f *Facts) { f.RoundTrip[m.ID] = trip })
			}
		})
	}

	g.reads.Go(func() {
		members := api.WithQuotas(ctx, s.Cluster.Members)
		g.add(func(f *Facts) { f.Status.Cluster.Members = members })
	})
}

func (g *gathering) readHosts(ctx context.Context, h *host.Host, t *etcdunit.Target, s joiner.Status, canReadKeys bool) {
	g.reads.Go(func() {
		var infos map[joiner.ID]hostinfo.Info
		var timeline snapcatalog.Timeline
		if canReadKeys {
			infos, _ = hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID))
			g.add(func(f *Facts) { f.HostInfo = infos })
			timeline, _ = backup.ReadTimeline(ctx, h.Store(s.Cluster.ID), s.Cluster.ID)
		}

		if s.Data == joiner.OwnRemoved {
			n := unsharedWrites(timeline, h.Settings().Policy.DataDir)
			g.add(func(f *Facts) { f.UnsharedWrites = n })
		}

		if s.Data == joiner.OwnMember {
			timeline = h.Settings().KeyCopy().IfDeleted(timeline, s.Cluster.ID)
			own := CollectHostInfo(ctx, h.Settings(), t, s, timeline, infos[s.Self].Host)
			archives := datadir.ReadLeftArchives(h.Settings().Policy.DataDir, h.Settings().Policy.WALDir)
			g.add(func(f *Facts) { f.OwnHostInfo, f.LeftArchives = &own, archives.Paths })
		}
	})

	if s.Data == joiner.OwnMember {
		g.add(func(f *Facts) { f.Firewall = []firewall.Finding{{ReadErr: context.DeadlineExceeded}} })
		g.reads.Go(func() {
			if findings := ports.InspectFirewall(ctx, h.Settings(), s.Cluster.Members); ctx.Err() == nil {
				g.add(func(f *Facts) { f.Firewall = findings })
			}
		})
		g.reads.Go(func() {
			now := time.Now()
			rejected := healthlog.ExpiredClients(ctx, h.Health().LogFile, h.Settings().Policy.Unit, incident.Period{From: now.Add(-rejectionWindow), To: now})
			g.add(func(f *Facts) { f.ExpiredClients = rejected })
		})
	}

	if t.Manager == nil || s.Self == 0 {
		return
	}

	g.reads.Go(func() {
		hidden := FindHiddenData(ctx, t, h.Settings())
		g.add(func(f *Facts) { f.HiddenData = hidden })
	})

	for _, unit := range []string{t.Name, maintainTimer, maintainService, snapshotTimer, snapshotService, frequentTimer} {
		g.reads.Go(func() {
			if state, err := t.Manager.State(ctx, unit); err == nil {
				g.add(func(f *Facts) { f.Units[unit] = state })
			}
		})
	}
}

// clusterAPI has the requests that need a quorum, apart from those for our keys.
type clusterAPI interface {
	Logins(ctx context.Context, members []joiner.Member) []joiner.LoginCount
	AuthIsOn(ctx context.Context, cluster joiner.ID) (bool, error)
}

func (g *gathering) readKeys(ctx context.Context, h *host.Host, api clusterAPI, o joiner.Observation, s joiner.Status) {
	cluster := s.Cluster.ID
	g.reads.Go(func() {
		s := s
		s.Auth = authState(ctx, h, api, o, cluster)
		g.add(func(f *Facts) { f.Status.Auth = s.Auth })
		if h.Settings().IssuesCertificates() { // the estimate is only valid for a cluster that uses a secret
			logins := admin.KeptLogins(ctx, api.Logins, h.Settings().EtcdConf, s)
			g.add(func(f *Facts) { f.Logins = logins })
		}
	})

	g.reads.Go(func() {
		dead := ports.DeadGateways(ctx, h.Prober(), h.API().PatroniKeys, s)
		g.add(func(f *Facts) { f.DeadGateways = dead })
	})

	g.reads.Go(func() {
		failed := snapshots.FailedUploads(ctx, h.Store(s.Cluster.ID), s)
		g.add(func(f *Facts) { f.FailedUploads = failed })
	})

	g.reads.Go(func() {
		found := snapshots.Observer{Settings: h.Settings(), Store: h.Store(cluster), Timeout: backupTimeout(ctx), IsThorough: g.IsThorough}.
			Observe(ctx, s)
		g.add(func(f *Facts) { f.Backup = found })
	})

	g.reads.Go(func() { g.readUploads(ctx, h, s) })
	g.reads.Go(func() {
		found := ReadSettings(ctx, h, s)
		g.add(func(f *Facts) { f.Settings = found })

		task := ReadInterrupted(ctx, h, s)
		g.add(func(f *Facts) { f.Interrupted = task })
	})

	g.reads.Go(func() {
		found := h.WithDivergence(ctx, s).Divergence
		g.add(func(f *Facts) { f.Status.Divergence = found })
	})
}

func (g *gathering) readUploads(ctx context.Context, h *host.Host, s joiner.Status) {
	last, err := snapshots.LastUpload(ctx, h.Store(s.Cluster.ID), s.Cluster.ID)
	if err != nil {
		return
	}
	lacksUpload := h.Settings().Policy.Group && s.Data == joiner.OwnMember && !h.Settings().Backup.Uploads()
	g.add(func(f *Facts) { f.LastUpload, f.LacksUpload = last, lacksUpload })
	if token := h.BucketToken(); token != nil && last == "" {
		empty := token.HasNoSnapshots(ctx)
		g.add(func(f *Facts) { f.BucketIsEmpty = empty })
	}
}

// authState is like admin.Access.AuthState, but also works without a secret.
func authState(ctx context.Context, h *host.Host, api clusterAPI, o joiner.Observation, cluster joiner.ID) joiner.AuthState {
	if h.Settings().IssuesCertificates() {
		return admin.Of(h).Detached().AuthState(ctx, o) // the other reads use h.Settings at the same time
	}
	switch on, err := api.AuthIsOn(ctx, cluster); {
	case err != nil:
		return ""
	case on:
		return joiner.AuthOn
	}
	return joiner.AuthOff
}

// Outlook says why later operations would fail. An error is nil if its operation would succeed, or was not predicted.
type Outlook struct {
	Start   error // the next start of this host's etcd
	Rejoin  error // a start of this host with an empty data directory
	NewHost error // the join of a new host
	Restore error // a restore on this host

	// FixedList is like Facts.FixedList, but includes the variables of etcd's unit.
	FixedList FixedList
	AdminKey  startcheck.Exposure

	SelfRepair joiner.SelfRepairOutlook
}

// gathering collects the results of concurrent reads.
type gathering struct {
	Reading
	reads sync.WaitGroup
	mu    sync.Mutex
	facts Facts
}

func (g *gathering) add(result func(*Facts)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	result(&g.facts)
}

// await waits until all reads have finished or ctx expires. It returns a copy of the facts, so that reads that finish
// later cannot change the result.
func (g *gathering) await(ctx context.Context) Facts {
	done := make(chan struct{})
	go func() {
		g.reads.Wait()
		close(done)
	}()

	select {
	case <-done:
	case <-ctx.Done():
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	f := g.facts
	f.IsPartial = ctx.Err() != nil
	f.ClockAhead, f.AnswerTime, f.RoundTrip = maps.Clone(f.ClockAhead), maps.Clone(f.AnswerTime), maps.Clone(f.RoundTrip)
	f.HealthSample, f.Units = maps.Clone(f.HealthSample), maps.Clone(f.Units)
	return f
}
