package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

// host implements joiner.World: the disk, the discovery service and the cluster.
type host struct {
	s        settings
	disk     datadir.Reader
	sources  discovery.Several
	api      members
	etcd     etcdbin.Program
	reporter *reporter
	last     joiner.Observation
	warned   map[string]string // last error by source
	// missedSince is when the discovery service first lacked an acknowledged
	// registration.
	missedSince time.Time
	registered  chan struct{} // see registrations
	looks       int           // completed looks
	resumes     bool          // see start
	taken       []joiner.Plan // completed steps
	saved       time.Time     // when a snapshot was saved before a removal, or failed
	savedOf     joiner.ID     // the cluster of that snapshot
	// deliverable checks that the result can be written; nil = there is none to write.
	deliverable func() error
}

// members asks and changes the members of clusters. It is an etcdapi.API.
type members interface {
	Look(ctx context.Context, where etcdapi.Where) etcdapi.Snapshot
	Claim(ctx context.Context, cluster joiner.ID, i *joiner.Intent) error
	Release(ctx context.Context, cluster joiner.ID, i joiner.Intent) error
	Forget(ctx context.Context, cluster joiner.ID, begun joiner.Intent) error
	Add(ctx context.Context, cluster joiner.ID, peerURLs []string, learner bool, under etcdapi.Under) error
	Remove(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	Update(ctx context.Context, cluster joiner.ID, m joiner.Member, peerURLs []string, under etcdapi.Under) error
	Promote(ctx context.Context, cluster joiner.ID, m joiner.Member, under etcdapi.Under) error
	MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error
	Marked(ctx context.Context, cluster joiner.ID) (*joiner.Recovered, error)
	MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.Recovered) error
	Survey(ctx context.Context, members []joiner.Member, where etcdapi.Where) []joiner.Sighting
	Copies(ctx context.Context, cluster joiner.ID) (etcdapi.Copies, error)
	V2Data(ctx context.Context, cluster joiner.ID) joiner.V2Data
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
	Close()
}

// newHost connects to the sources and the members. It sends no request yet.
func newHost(s settings, r *reporter) (*host, error) {
	w := &host{s: s, etcd: etcdbin.Program{Source: s.etcd}, reporter: r, warned: map[string]string{}}
	var err error
	if w.sources, err = s.sources.connect(); err != nil {
		return nil, err
	}
	w.api, err = etcdapi.New(etcdapi.Config{Endpoints: s.endpoints, ClientPort: s.clientPort, Client: s.client, Peer: s.peer, As: s.as, Own: s.policy.PeerURLs, Thorough: s.thorough})
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	return w, nil
}

func (w *host) close() {
	w.sources.Close()
	w.api.Close()
	w.reporter.history.close()
}

// decision is a function of the joiner that decides and acts.
type decision func(context.Context, joiner.Policy, joiner.World) (joiner.Plan, error)

// run decides and acts until -timeout. With --standby it has no time limit.
func (w *host) run(ctx context.Context, decide decision) (joiner.Plan, error) {
	w.readAhead(ctx)
	limited := ctx
	if !w.s.policy.Standby {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, w.s.timeout)
		defer cancel()
	}
	w.reporter.until, _ = limited.Deadline()
	plan, err := decide(limited, w.s.policy, w)
	if err != nil {
		return plan, exit.Unexpected(err)
	}
	return interrupted(ctx, plan), nil
}

// start decides whether etcd may start, and how. If this host has data, that is all that its
// looks are for.
func (w *host) start(ctx context.Context) (joiner.Plan, error) {
	w.resumes = true
	return w.run(ctx, joiner.Run)
}

// finish logs how the run ended, and returns its exit code.
func (w *host) finish(plan joiner.Plan) error {
	w.reporter.end(plan)
	if plan.Exit != joiner.ExitDone {
		return exit.Silently(plan.Exit)
	}
	return nil
}

// interrupted marks a plan that a signal cut short.
func interrupted(ctx context.Context, plan joiner.Plan) joiner.Plan {
	if ctx.Err() != nil && !plan.Final() {
		plan.Text, plan.Exit = "interrupted: "+plan.Text, joiner.ExitNotNow
	}
	return plan
}

// Observe looks at the disk, the discovery service and every member that they lead to.
func (w *host) Observe(ctx context.Context) (joiner.Observation, error) {
	var o joiner.Observation
	var err error
	o.EtcdRelease = w.etcdVersion(ctx)
	o.EtcdVersion = o.EtcdRelease.Version
	w.disk.Etcd, w.disk.Lenient = o.EtcdVersion, w.s.policy.LenientData
	if o.Disk, err = w.readDisk(); err != nil {
		return o, &joiner.Refusal{Err: err, Hint: diskHint(err)}
	}
	o.Discovery, o.Hints = w.askSources(ctx, o.Disk)
	o.Discovery = o.Discovery.After(w.last.Discovery)
	w.warn(o.Hints)
	selfCheck := w.preflight(ctx)
	at := where(o.Discovery, o.Hints, w.looks)
	w.looks++
	at.Data, at.Self, at.Known, at.Resumes = o.Disk.ClusterID, o.Disk.MemberID, o.Disk.Members, w.resumes
	at.Restore, at.Running = o.Disk.Restore, o.Disk.Running
	if r := w.s.policy.Restore; r != nil { // this host's data may be of an earlier restore
		at.Data, at.Self = cmp.Or(r.Cluster, at.Data), cmp.Or(r.Member, at.Self)
		at.Known, at.Restores = w.s.policy.FormerMembers(o.Disk), true
		o.Sightings = w.survey(ctx, at.Known, o)
		o.Disk.Short = "" // datadir.Room has checked that, and counts what a killed restore left as free
		o.Disk.NoArchive = datadir.NoArchiveToRestore(w.s.policy.DataDir, w.s.policy.WALDir, o.Disk)
	}
	sight := w.api.Look(ctx, at)
	o.Disputes, o.Recoveries = sight.Disputes, sight.Recoveries
	o.Clusters, o.Views, o.Failures, o.Contacts, o.Named = sight.Clusters, sight.Views, sight.Failures, sight.Contacts, sight.Named
	o.Preflight = <-selfCheck
	o.EtcdMissing, o.EtcdLate = w.etcd.Missing(o.EtcdRelease), w.etcd.TemporaryError()
	if !o.Disk.Running { // else no etcd is about to start
		w.askV2(ctx, &o)
	}
	o.Forgotten, o.Saved = w.forgotten(o), w.hasSaved(o.Clusters)
	w.last = o
	return o, nil
}

// readAhead reads the data before the clock starts: -timeout is for waiting, not for reading
// gigabytes. The first look finds the result in the reader, if that has the same version of etcd,
// or reports the error.
func (w *host) readAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, w.s.timeout)
	defer cancel()
	w.disk.Etcd = w.etcdVersion(ctx).Version
	_, _ = w.readDisk()
}

// readDisk reads the data dir. Without a name and -data-dir there is none to read.
func (w *host) readDisk() (joiner.Disk, error) {
	if w.s.policy.DataDir == "" {
		return joiner.Disk{State: joiner.DiskFresh, Unread: w.s.noDataDir}, nil
	}
	d, err := w.disk.Read(w.s.policy.DataDir, w.s.policy.WALDir)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		err = fmt.Errorf("%w: run this command with sudo", err)
		if w.s.dataDenied {
			return joiner.Disk{State: joiner.DiskFresh, Unread: err.Error()}, nil
		}
	}
	return d, err
}

// forgotten returns for how long the discovery service has lacked an acknowledged
// registration.
func (w *host) forgotten(o joiner.Observation) joiner.Duration {
	switch {
	case !o.HasForgotten():
		w.missedSince = time.Time{}
		return 0
	case w.missedSince.IsZero():
		w.missedSince = time.Now()
	}
	return joiner.Duration(time.Since(w.missedSince))
}

// etcdVersion returns the version of the etcd that would start now.
func (w *host) etcdVersion(ctx context.Context) joiner.Release {
	v, err := w.etcd.Release(ctx)
	if why := fmt.Sprint(err); err != nil && ctx.Err() == nil && why != w.warned[etcdUnknown] {
		w.reporter.log.Warnf("%s: %s", etcdUnknown, why)
		w.warned[etcdUnknown] = why
	}
	return v
}

const etcdUnknown = "the etcd version of this host is unknown"

// warn logs hints that fail: each error once.
func (w *host) warn(hints []joiner.Hint) {
	for _, h := range hints {
		if h.Error != "" && h.Error != w.warned[h.Source] {
			w.reporter.log.Warnf("%s: %s", h.Source, h.Error)
		}
		w.warned[h.Source] = h.Error
	}
}

// preflight checks the settings of this host while the members are asked.
func (w *host) preflight(ctx context.Context) <-chan joiner.Preflight {
	found := make(chan joiner.Preflight, 1)
	go func() {
		f := joiner.Preflight{
			Unresolved: preflight.Unresolved(ctx, net.DefaultResolver, w.s.policy.PeerURLs),
		}
		f.Certificate, f.CertificateEnds = preflight.Certificate(w.s.own, w.s.policy.PeerURLs, time.Now())
		f.Undeliverable, f.UndeliverableForGood = w.undeliverable()
		found <- f
	}()
	return found
}

func (w *host) undeliverable() (why string, forGood bool) {
	if w.deliverable == nil {
		return "", false
	}
	err := w.deliverable()
	if err == nil {
		return "", false
	}
	return err.Error(), !exit.Temporary(err)
}

// Decided keeps what a decision rests on, for the history.
func (w *host) Decided(d joiner.Decision) { w.reporter.history.decided(d) }

// Report logs a step or a wait.
func (w *host) Report(plan joiner.Plan) { w.reporter.report(plan) }

// settle does what follows a decision: it logs warnings, marks a spent founder record,
// and registers a member that joined. Its failures do not change the decision.
func (w *host) settle(ctx context.Context, plan joiner.Plan) {
	for _, warning := range joiner.Warnings(w.s.policy, w.last) {
		w.reporter.log.Warn(warning)
	}
	if r := w.last.Disk.Record; r != nil && w.last.Disk.State == joiner.DiskData {
		if err := datadir.MarkSpent(w.s.policy.DataDir); err != nil {
			w.reporter.log.Warnf("%v", err)
		}
	}
	w.announce(ctx, plan)
}

// announce registers a member with the discovery service, and warns if that fails.
func (w *host) announce(ctx context.Context, plan joiner.Plan) {
	if plan.Entry == nil || w.sources.Founding == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := w.sources.Founding.Register(ctx, *plan.Entry); err != nil {
		w.reporter.log.Warnf("this member is not registered with the discovery service, so later hosts may not find the cluster: %v", err)
	}
}
