package start

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Destination is where etcd gets its configuration from: its unit, or standard output.
type Destination interface {
	// CheckWritable returns an error if Deliver would fail.
	CheckWritable(s settings.Settings) error
	// CheckProxy returns an error if etcd would dial these peer URLs through a proxy that cannot reach them. The error
	// is only a guess if etcd may get another environment.
	CheckProxy(ctx context.Context, s settings.Settings, peerURLs []string) (isGuess bool, err error)
	// Deliver passes the configuration of a decision to etcd.
	Deliver(ctx context.Context, h *host.Host, d Decision) error
}

// Decision is the result of Start.Decide.
type Decision struct {
	Plan        joiner.Plan
	Observation joiner.Observation // the last one
	Began       time.Time
}

// Start is one attempt to start etcd, with one set of settings. Its methods in world.go extend the host.World.
type Start struct {
	*host.World
	host     *host.Host
	to       Destination
	isDryRun bool

	proofs            proofExchange
	claim             peerport.Publisher // holds the peer port until Close; see contestFirstStart
	settingsFetchedAt time.Time
	secretChosenAt    time.Time // when issueCertificateToJoin last chose a secret
	proxyCheck        proxyCheck
	peerAnswers       []joiner.PeerAnswer // from the last PrepareToJoin
}

// New returns a start that owns h, which must have been created with host.Options.Starts. The caller must call Close.
func New(h *host.Host, to Destination) *Start {
	return &Start{World: host.NewWorld(h), host: h, to: to, proofs: proofExchange{seed: rand.Text()}}
}

// Close closes the host, and frees the peer port for etcd.
func (st *Start) Close() {
	st.host.Close()
	st.claim.Withdraw()
}

// Decide decides whether etcd may start, and changes the membership if that is needed. If the plan has the step
// joiner.StepEmit and there is no error, the host is ready for etcd. The error may be ErrSettingsChanged.
func (st *Start) Decide(ctx context.Context) (Decision, error) {
	began := time.Now()
	plan, err := st.decide(ctx)
	if errors.Is(err, ErrSettingsChanged) {
		return Decision{}, err
	}

	d := Decision{Plan: plan, Observation: st.Observation(), Began: began}
	d.Observation.Preflight.Peers = st.peerAnswers // Record warns of the members that reject this host
	st.recordHistory(plan, d.Observation)
	if err != nil || plan.Step != joiner.StepEmit {
		st.recordCopy(plan, d.Observation.Disk)
		return d, err
	}

	d.Plan.Config.More = st.host.Settings().Derived
	if err := st.prepareHost(ctx, *d.Plan.Config, d.Observation); err != nil {
		return d, err
	}

	more, err := st.compactNewCluster(*d.Plan.Config, d.Observation.Disk)
	d.Plan.Config.More = slices.Concat(d.Plan.Config.More, more)
	return d, err
}

// recordHistory records in the data directory that its data has another history than the cluster with the same IDs, as
// after a second bootstrap at the same addresses. A later start can then be refused even if no quorum answers.
//
// It deletes that record once a start is allowed, unless the start is allowed with --data-check=warn, which only
// overrides the check.
func (st *Start) recordHistory(plan joiner.Plan, o joiner.Observation) {
	p := st.host.Settings().Policy
	proof, recorded := o.OtherHistory(p), o.Disk.OtherHistory
	isNew := proof != "" && recorded == ""
	isRefuted := recorded != "" && plan.Step == joiner.StepEmit && !p.LenientData
	if !isNew && !isRefuted {
		return
	}

	if err := datadir.RecordOtherHistory(p.DataDir, o.Disk, proof); err != nil {
		st.host.Log().Warnf("a start without a quorum will not know what this start has found: %v", err)
	}
}

// run runs the decision loop once.
func (st *Start) run(ctx context.Context) (joiner.Plan, error) {
	defer st.proofs.prover.Withdraw()

	plan, err := st.RunAs(ctx, st, joiner.Run)
	if err == nil && plan.Step == "" { // that is how joiner.Run passes this error on
		return plan, ErrSettingsChanged
	}
	if err == nil && plan.Reason == joiner.Found {
		st.proofs.prover.Finish(ctx, st.proofs.others)
	}
	return plan, err
}

// prepareHost writes what etcd needs besides its configuration.
func (st *Start) prepareHost(ctx context.Context, c joiner.EtcdConfig, o joiner.Observation) error {
	h := st.host
	// ChooseForStart stores its choice of the signing secret in the settings' Certs, where Renew finds it below.
	h.Secrets().ChooseForStart(ctx, o)
	h.RecordMounts(o.Disk)
	if err := st.forgetOtherData(c, o); err != nil {
		h.Log().Warnf("a later start may take this data for that of another cluster: %v", err)
	}

	s := h.Settings()
	if err := host.ArchiveFormerProxy(s.Policy, h.Log()); err != nil { // etcd names the cause too, if it cannot start
		h.Log().Warn(err)
	}

	if o.Disk.State == joiner.DiskFresh {
		if err := host.MakeDirs(s); err != nil { // for a member that was added by hand
			h.Log().Warn(err)
		}
		if err := host.AuthDueFile(s.Certs).Record(c); err != nil {
			return exit.WriteFailed(fmt.Errorf("record that auth still has to be enabled: %w", err))
		}
	}

	hasDropped, err := dropFormerSettings(s.Cluster, c, o.Disk)
	if err != nil {
		return err
	}
	if hasDropped {
		h.Log().Warn("the new cluster does not take over the settings of the former one, such as the encryption and the bucket of its snapshots")
		return ErrSettingsChanged
	}
	if hasDropped = dropInheritedV2(s.Cluster, o.EtcdVersion, h.Log()); hasDropped {
		return ErrSettingsChanged
	}

	// A spare host may have waited for months, so its certificates may be due for renewal.
	return confload.Renew(s.Certs)
}

// forgetOtherData deletes the records that would keep a later start from running on the data that this start allows. A
// new cluster at the same addresses can have the IDs of the one that they are about.
func (st *Start) forgetOtherData(c joiner.EtcdConfig, o joiner.Observation) error {
	p := st.host.Settings().Policy
	switch {
	case o.Disk.State == joiner.DiskFresh || p.LenientData:
		return st.host.ForgetData(clusterToStartIn(p, o, c), o.Disk.MemberID)
	case o.HasOtherTimeline:
		return st.host.TimelineFile().Delete()
	}
	return nil
}

// DryRun predicts the steps of a start without changing anything: see joiner.DryRun. It asks for proofs, but gives
// none, because no etcd starts after it.
func DryRun(ctx context.Context, h *host.Host, to Destination) ([]joiner.Plan, joiner.Observation, error) {
	st := New(h, to)
	st.isDryRun = true
	return joiner.DryRun(ctx, h.Settings().Policy, st)
}
