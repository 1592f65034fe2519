package start

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Observe implements joiner.World. It writes nothing.
func (st *Start) Observe(ctx context.Context) (joiner.Observation, error) {
	return st.ObserveWith(ctx, st.scan)
}

// scan adds the other hosts' proofs and the check of the Destination to the stages of a host.Scanner. It leaves the
// last stage to PrepareToJoin, which first issues the certificate that the peer ports have to accept.
func (st *Start) scan(ctx context.Context) (joiner.Observation, error) {
	scanner := st.host.Scanner()
	o, err := scanner.Read(ctx)
	if err != nil {
		return o, err
	}

	proofs := st.startAskingProofs(ctx, o)
	o, isCurrent := scanner.Probe(ctx, o)
	answers := <-proofs
	o.EmptyHosts, o.OtherSecrets = answers.Hosts, answers.OtherSecrets
	o.Seed = st.proofs.seed
	o.AskedForClaim = st.proofs.prover.HasYielded()
	if !isCurrent { // this host's etcd has started or crashed during the probe
		return st.scan(ctx)
	}

	if err := st.to.CheckWritable(st.host.Settings()); err != nil {
		o.Preflight.Undeliverable = err.Error()
		o.Preflight.UndeliverableForGood = !exit.Temporary(err)
	}

	o = scanner.Complete(ctx, o)
	if st.isDryRun { // no PrepareToJoin follows
		o = scanner.WithPeerPorts(ctx, o)
	}
	return o, nil
}

// PrepareToJoin writes the cluster's settings and a certificate to a host without data, and then adds to o whether its
// etcd would reach the members. joiner.Run calls it between Observe and the decision.
func (st *Start) PrepareToJoin(ctx context.Context, o joiner.Observation) (_ joiner.Observation, err error) {
	h := st.host
	if err := st.refreshSettings(ctx, o); err != nil {
		return o, err
	}

	for _, c := range o.Clusters {
		if warning := c.SizeWarning(); warning != "" { // status has a line for that, so only a start warns
			h.WarnOnce(joiner.SizeKey, warning)
		}
	}

	secretsBefore := len(h.Settings().CAs)
	st.issueCertificateToJoin(ctx, o)
	if len(h.Settings().CAs) < secretsBefore { // o may rely on records that were signed with a dropped secret
		if o, err = st.Observe(ctx); err != nil {
			return o, err
		}
	}

	o = h.Scanner().WithPeerPorts(ctx, o)
	st.peerAnswers = o.Preflight.Peers
	st.addProxyFacts(ctx, &o)
	return o, nil
}

// Decided implements joiner.World.
func (st *Start) Decided(d joiner.Decision) {
	st.World.Decided(d)
	st.updateProofExchange(d)

	// The advice of this wait names the data directory, and repair --fresh-start takes a missing one for a typo.
	if d.Plan.Reason == joiner.InitialMemberHasPast && d.Policy.Unit == "" && !st.isDryRun {
		_ = datadir.MakeDir(d.Policy.DataDir) // the bootstrap would fail for the same cause, and name it
	}
}

// Do implements joiner.World.
func (st *Start) Do(ctx context.Context, plan joiner.Plan) error {
	err := st.do(ctx, plan)
	st.RecordResult(plan, err)
	return err
}

func (st *Start) do(ctx context.Context, plan joiner.Plan) error {
	if err := st.Prepare(ctx, plan); err != nil {
		return err
	}

	switch plan.Step {
	case joiner.StepArchive:
		st.claim.Withdraw()
	case joiner.StepAdd, joiner.StepRemove, joiner.StepSnapshot: // the settings may have a recipient for the snapshot
		if err := st.fetchSettings(ctx, st.Observation()); err != nil {
			return err
		}
	}

	if err := st.Execute(ctx, plan); err != nil {
		return err
	}

	if plan.ClusterToken != "" {
		st.proofs.prover.ShowTokens(st.Observation().RecordAfter(plan).Tokens())
	}
	return nil
}
