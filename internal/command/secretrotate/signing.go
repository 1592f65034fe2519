package secretrotate

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
)

// signingHosts are the hosts of a cluster whose secret only signs. Cluster implements it.
type signingHosts interface {
	RunTask(context.Context, rollout.Task) error
	HasChangedAnyHost() bool
}

// signingRotator is one run of secret rotate for a secret that only signs. A host with two such secrets signs with
// both, and requires both signatures. In the first step, each host retires the old secret: it still signs with it, but
// no longer requires it. In the second, each host removes it. So at any point, every host accepts the signatures of
// every other.
//
// No certificate shows how far such a rotation has come, so each host records that in a rotation.Signing. The command
// always asks all hosts, and those that have taken a step in an earlier run have nothing to do.
type signingRotator struct {
	hosts    signingHosts
	file     string
	dryRun   bool
	announce func(title string)
}

// run executes the remaining steps. secrets and record are those of this host.
func (r signingRotator) run(ctx context.Context, secrets []string, record rotation.Signing) (Result, error) {
	route := record.Route(secrets)
	result := Result{New: route.New, Old: route.Old, Completed: []rotation.Step{}, Remaining: []Stage{}}
	if len(route.Stages) == 0 {
		return result, noRotationError(r.file, secrets[0])
	}

	titles := map[rotation.Step]string{rotation.Sign: "step 1 of 2, sign with " + route.New, rotation.Drop: "step 2 of 2, drop " + route.Old}
	tasks := map[rotation.Step]rollout.Task{
		rotation.Sign: {Verb: rollout.Retire, Secret: route.Old},
		rotation.Drop: {Verb: rollout.Remove, Secret: route.Old},
	}
	for _, s := range route.Stages {
		result.Remaining = append(result.Remaining, Stage{Step: s.Step, title: titles[s.Step]})
	}

	if r.dryRun {
		return result, r.hosts.RunTask(ctx, tasks[route.Stages[0].Step])
	}

	for _, s := range route.Stages {
		r.announce(titles[s.Step])
		if err := r.hosts.RunTask(ctx, tasks[s.Step]); err != nil {
			return result, err
		}
		result.Completed = append(result.Completed, s.Step)
		result.Remaining = result.Remaining[1:]
	}

	if len(secrets) == 1 && !r.hosts.HasChangedAnyHost() {
		return result, noRotationError(r.file, route.New)
	}

	result.Finished = true
	return result, nil
}
