// Package secretrotate carries out the rotation of the secret as orders: Walk on the host where the command is
// typed, and Part on each host. The rules are in package rotation.
package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// World is the cluster, as the command sees and changes it.
type World interface {
	// Observe returns the IDs in this host's secret file, and what the members show.
	Observe(ctx context.Context) (secrets []string, members rotation.Members, err error)
	// Resign signs what the cluster keeps for good with both secrets.
	Resign(ctx context.Context) error
	// Carry has all hosts do a task.
	Carry(ctx context.Context, t rollout.Task) error
}

// Walk is one run of secret rotate. It keeps nothing between runs, because the members show each step.
type Walk struct {
	World        World
	Applications etcdauth.Applications
	File         string // this host's secret file
	Command      string // that goes on, without a confirmation
	DryRun       bool
	// Confirmed is what the operator has stated on the command line.
	Confirmed rotation.Confirmation
	// Ask asks the operator. It is nil if there is no terminal.
	Ask func(context.Context, Question) bool
	// Announce is told each step before it begins.
	Announce func(title string)

	result Result
}

// attempts is how often one run orders a step. A host keeps the old CA if a member does not answer in
// the moment of its start, so a step may need a second round.
const attempts = 2

// Run takes the steps that are left, until one needs a confirmation that it does not get.
func (w *Walk) Run(ctx context.Context) (Result, error) {
	w.result = Result{Taken: []rotation.Step{}, Left: []Stage{}}
	err := w.run(ctx)
	return w.result, err
}

func (w *Walk) run(ctx context.Context) error {
	ordered := map[rotation.Step]int{}
	for {
		secrets, members, err := w.World.Observe(ctx)
		if err != nil {
			return err
		}
		route, err := rotation.RouteOf(secrets, members, w.Applications.Exist)
		if errors.Is(err, rotation.ErrNoRotation) && len(ordered) > 0 {
			w.result.finish(w.Applications)
			return nil
		}
		if err != nil {
			return w.refusal(err, secrets)
		}
		w.result.follow(route, w.Applications)
		next := route.Stages[0]
		if ordered[next.Step] == attempts {
			return exit.NotNow(fmt.Errorf("%s: all hosts have reported success, but the change is not visible on %s: elastic-etcd status has the details; to retry, run the same command again", route.Title(next.Step), strings.Join(route.Left.Names(), ", ")))
		}
		if w.DryRun {
			return w.World.Carry(ctx, taskOf(route))
		}
		if err := w.confirm(ctx, route); err != nil {
			return err
		}
		ordered[next.Step]++
		if err := w.take(ctx, route); err != nil {
			return err
		}
	}
}

func (w *Walk) refusal(err error, secrets []string) error {
	switch {
	case errors.Is(err, rotation.ErrSilent):
		return exit.NotNow(err)
	case errors.Is(err, rotation.ErrNoRotation):
		file := format.ShellWord(w.File)
		return exit.Refused(fmt.Errorf("%w: the members trust only the secret %s; what to do: to begin one, add a new secret, copy the file to every host, and run this command again. This adds one: elastic-etcd secret new >>%s", err, secrets[0], file))
	}
	return exit.Refused(err)
}

// confirm returns nil if the next step needs no confirmation, or has it.
func (w *Walk) confirm(ctx context.Context, route rotation.Route) error {
	needs := route.Stages[0].Needs
	if needs == "" || needs == w.Confirmed {
		return nil
	}
	q := questionOf(needs, route, w.Applications)
	if w.Ask == nil {
		w.result.Waits = q
	} else if w.Ask(ctx, *q) {
		w.Confirmed = needs
		return nil
	}
	return exit.Refused(fmt.Errorf("the rotation waits before %s. Once the applications are ready, run: %s --clients-have=%s", route.Title(route.Stages[0].Step), w.Command, needs))
}

// take orders the next step.
func (w *Walk) take(ctx context.Context, route rotation.Route) error {
	step := route.Stages[0].Step
	w.Announce(route.Title(step))
	// At every step, because the operator may take a later one by hand.
	if err := w.World.Resign(ctx); err != nil {
		return err
	}
	if err := w.World.Carry(ctx, taskOf(route)); err != nil {
		return err
	}
	if !slices.Contains(w.result.Taken, step) {
		w.result.Taken = append(w.result.Taken, step)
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
