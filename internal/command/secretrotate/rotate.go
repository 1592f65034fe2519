package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// World is the command's access to the cluster. Tests replace it.
type World interface {
	// Observe returns the IDs of the secrets in this host's file, and the result of probing the members.
	Observe(ctx context.Context) (secrets []string, members rotation.Members, err error)
	// RenewSignatures renews the signatures on the long-lived values in the cluster, such as its size, so that both secrets
	// have signed them.
	RenewSignatures(ctx context.Context) error
	// RunTask runs a task on all hosts.
	RunTask(ctx context.Context, t rollout.Task) error
}

// Rotator is one run of secret rotate. It stores nothing between runs, because probing the members shows which steps are
// complete.
type Rotator struct {
	World        World
	Applications etcdauth.Applications
	File         string // this host's secret file
	Command      string // the command line that resumes the rotation, without --clients-have
	DryRun       bool
	// Confirmed is what the operator has confirmed with --clients-have, or on the terminal.
	Confirmed rotation.Confirmation
	// Ask asks the operator for a confirmation. It is nil if there is no terminal.
	Ask func(context.Context, Question) bool
	// Announce is called with the title of each step before the step begins.
	Announce func(title string)

	result Result
}

// maxAttempts is how many times one run tries a step. A host keeps the old CA if some member does not answer while the
// host restarts, so a step may need a second round.
const maxAttempts = 2

// Run executes the remaining steps. It stops before a step whose confirmation the operator does not give.
func (r *Rotator) Run(ctx context.Context) (Result, error) {
	r.result = Result{Completed: []rotation.Step{}, Remaining: []Stage{}}
	err := r.run(ctx)
	return r.result, err
}

func (r *Rotator) run(ctx context.Context) error {
	tries := map[rotation.Step]int{}
	for {
		secrets, members, err := r.World.Observe(ctx)
		if err != nil {
			return err
		}
		route, err := rotation.RouteOf(secrets, members, r.Applications.Exist)
		// Once this run has executed a step, finding no rotation means that it is complete.
		if errors.Is(err, rotation.ErrNoRotation) && len(tries) > 0 {
			r.result.finish(r.Applications)
			return nil
		}
		if err != nil {
			return r.refusal(err, secrets)
		}
		r.result.setRoute(route, r.Applications)
		next := route.Stages[0]
		if tries[next.Step] == maxAttempts {
			return exit.NotNow(fmt.Errorf("%s: all hosts have reported success, but the change is not visible on %s: "+
				"elastic-etcd status has the details; to retry, run the same command again",
				route.Title(next.Step), strings.Join(route.Remaining.Names(), ", ")))
		}
		if r.DryRun {
			return r.World.RunTask(ctx, taskOf(route))
		}
		if err := r.confirm(ctx, route); err != nil {
			return err
		}
		tries[next.Step]++
		if err := r.runStep(ctx, route); err != nil {
			return err
		}
	}
}

func (r *Rotator) refusal(err error, secrets []string) error {
	switch {
	case errors.Is(err, rotation.ErrUnreachable):
		return exit.NotNow(err)
	case errors.Is(err, rotation.ErrNoRotation):
		return noRotationError(r.File, secrets[0])
	}
	return exit.Refused(err)
}

// noRotationError says how to begin a rotation. id is the only secret in the file.
func noRotationError(file, id string) error {
	refusal := exit.Refused(fmt.Errorf("%w: the members trust only the secret %s", rotation.ErrNoRotation, id))
	if conffile.IsHookCopy(file) {
		return refusal.WithHintf("if you have just removed the old secret, the rotation is complete: "+
			"go on with \"After a rotation\" in docs/certificates.md. "+
			"A rotation cannot change this host's secret, because %v. To begin one, append the output of "+
			"elastic-etcd secret new to the source from which the hooks get it, and run: "+
			"`elastic-etcd restart --all && elastic-etcd secret rotate`", errHookCopy)
	}

	return refusal.
		WithHintf("to begin one, add a new secret, copy the file to every host, "+
			"and run this command again. To add a new secret, run: `elastic-etcd secret new >>%s`", file)
}

// confirm returns nil if the next step needs no confirmation, or if the operator gives it.
func (r *Rotator) confirm(ctx context.Context, route rotation.Route) error {
	needs := route.Stages[0].Needs
	if needs == "" || needs == r.Confirmed {
		return nil
	}

	q := questionOf(needs, route, r.Applications)
	if r.Ask == nil {
		r.result.PendingQuestion = q
	} else if r.Ask(ctx, *q) {
		r.Confirmed = needs
		return nil
	}

	next := advice.Of("Once the applications are ready, run: `%s --clients-have=%s`", advice.Shell(r.Command), needs)
	return exit.Refused(advice.Errorf("the rotation is paused before %s. %s",
		route.Title(route.Stages[0].Step), next.If(advice.AsStated)))
}

// runStep runs the next step on all hosts.
func (r *Rotator) runStep(ctx context.Context, route rotation.Route) error {
	step := route.Stages[0].Step
	r.Announce(route.Title(step))
	// Sign before every step, not only before the old secret is dropped, because the operator may do the later steps
	// manually.
	if err := r.World.RenewSignatures(ctx); err != nil {
		return err
	}

	if err := r.World.RunTask(ctx, taskOf(route)); err != nil {
		return err
	}

	if !slices.Contains(r.result.Completed, step) {
		r.result.Completed = append(r.result.Completed, step)
	}

	return nil
}

func taskOf(route rotation.Route) rollout.Task {
	switch route.Stages[0].Step {
	case rotation.Trust:
		return rollout.Task{Verb: rollout.Restart, IfChanged: true}
	case rotation.Sign:
		return rollout.Task{Verb: rollout.Prefer, Secret: route.New}
	}
	return rollout.Task{Verb: rollout.Drop, Secret: route.Old}
}
