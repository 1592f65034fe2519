package start

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// world is the joiner.World of a dry run. Start extends it with everything that changes the host.
type world struct {
	*host.World
	host   *host.Host
	to     Destination
	proofs proofExchange
}

func newWorld(h *host.Host, to Destination) *world {
	return &world{World: host.NewWorld(h), host: h, to: to}
}

// Observe implements joiner.World.
func (w *world) Observe(ctx context.Context) (joiner.Observation, error) {
	return w.ObserveWith(ctx, func(ctx context.Context) (joiner.Observation, error) {
		o, err := w.probe(ctx)
		if err != nil {
			return o, err
		}
		return w.host.Scanner().Complete(ctx, o), nil
	})
}

// probe makes the first two stages of a scan, and adds the proofs and the state of the destination.
func (w *world) probe(ctx context.Context) (joiner.Observation, error) {
	scanner := w.host.Scanner()
	o, err := scanner.Read(ctx)
	if err != nil {
		return o, err
	}

	proofs := w.startAskingProofs(ctx)
	o, isCurrent := scanner.Probe(ctx, o)
	o.EmptyHosts = <-proofs
	o.AskedForClaim = w.proofs.prover.HasYielded()
	if !isCurrent {
		return w.probe(ctx)
	}

	if err := w.to.CheckWritable(w.host.Settings()); err != nil {
		o.Preflight.Undeliverable = err.Error()
		o.Preflight.UndeliverableForGood = !exit.Temporary(err)
	}
	return o, nil
}

// Decided implements joiner.World. The decision names the hosts that the next observation asks for their proofs.
func (w *world) Decided(d joiner.Decision) {
	w.World.Decided(d)
	exchange, _ := d.ProofExchange()
	w.proofs.others = exchange.Others
}

// Observe implements joiner.World.
func (st *Start) Observe(ctx context.Context) (joiner.Observation, error) {
	return st.ObserveWith(ctx, st.scanAndEquip)
}

// scanAndEquip is the scan of a real start. Once it has found the cluster, it gives a host without data what that needs
// in order to join. That cannot wait for a step, because the last stage checks whether the members accept this host.
func (st *Start) scanAndEquip(ctx context.Context) (joiner.Observation, error) {
	o, err := st.probe(ctx)
	if err != nil {
		return o, err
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

	o = st.host.Scanner().Complete(ctx, o)
	st.addProxyFacts(ctx, &o)
	return o, nil
}

// Decided implements joiner.World.
func (st *Start) Decided(d joiner.Decision) {
	st.world.Decided(d)
	st.updateProofOffer(d)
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
