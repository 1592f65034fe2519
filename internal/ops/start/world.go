package start

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Observe implements joiner.World.
func (st *Start) Observe(ctx context.Context) (joiner.Observation, error) {
	return st.ObserveWith(ctx, st.scan)
}

// scan makes the three stages of a scan. Once it has found the cluster, it gives a host without data what that needs in
// order to join. That cannot wait for a step, because the last stage checks whether the members accept this host.
func (st *Start) scan(ctx context.Context) (joiner.Observation, error) {
	scanner := st.host.Scanner()
	o, err := scanner.Read(ctx)
	if err != nil {
		return o, err
	}

	proofs := st.startAskingProofs(ctx)
	o, isCurrent := scanner.Probe(ctx, o)
	o.EmptyHosts = <-proofs
	o.AskedForClaim = st.proofs.prover.HasYielded()
	if !isCurrent {
		return st.scan(ctx)
	}

	if err := st.to.CheckWritable(st.host.Settings()); err != nil {
		o.Preflight.Undeliverable = err.Error()
		o.Preflight.UndeliverableForGood = !exit.Temporary(err)
	}
	if st.isDryRun {
		return scanner.Complete(ctx, o), nil
	}

	if err := st.refreshSettings(ctx, o); err != nil {
		return o, err
	}
	for _, c := range o.Clusters {
		if warning := c.SizeWarning(); warning != "" { // status has a line for that, so only a start warns
			st.host.WarnOnce(joiner.SizeKey, warning)
		}
	}
	st.issueCertificateToJoin(ctx, o)

	o = scanner.Complete(ctx, o)
	st.addProxyFacts(ctx, &o)
	return o, nil
}

// Decided implements joiner.World.
func (st *Start) Decided(d joiner.Decision) {
	st.World.Decided(d)
	st.updateProofExchange(d)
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

	// The bootstrap record replaces this host's proof, so free the peer port for etcd. With --bootstrap-when-empty it
	// does not, and the exchange goes on until the decision has its result.
	if plan.Step == joiner.StepRecord && !st.host.Settings().Policy.WhenEmpty {
		st.proofs.prover.Finish(ctx, st.proofs.others)
	}
	return nil
}
