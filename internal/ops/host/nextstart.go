package host

import (
	"context"
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// ErrMistakes is wrapped by the error of Host.NextStart if the generator would reject the configuration.
var ErrMistakes = errors.New("the configuration of this host has mistakes")

// DryRunRestart is a dry run of a restart with the settings of h. If elastic-etcd would refuse the start once the
// running etcd has stopped, it returns that refusal. Otherwise it returns the members that would reject the certificate
// of the restarted etcd.
func (h *Host) DryRunRestart(ctx context.Context) (refusal *joiner.Plan, rejecting []joiner.PeerAnswer, err error) {
	o, err := h.Observe(ctx)
	if err != nil {
		return nil, nil, err
	}
	if slices.ContainsFunc(o.Clusters, o.NeedsOwnV2) {
		o.Disk.V2 = ownV2(h.Settings.Policy, o.Disk)
	}
	if plan, refused := joiner.RefusedAfterStop(h.Settings.Policy, o); refused {
		return &plan, nil, nil
	}
	o.Preflight.Peers = h.probePeerPorts(ctx, o)
	if o.ToleratesRejections(h.Settings.Policy) {
		return nil, nil, nil
	}
	return nil, slices.DeleteFunc(slices.Clone(o.Preflight.Peers), func(a joiner.PeerAnswer) bool { return !a.Rejects || a.Dated }), nil
}
