package config

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// HostEffect says whether a changed setting is in effect on a member's host.
type HostEffect struct {
	Member joiner.ID          `json:"id"`
	Host   string             `json:"name"`
	Name   clusterconf.Name   `json:"setting"`
	Effect clusterconf.Effect `json:"effect"`
}

// Effects is the result of the check with which a change ends, sorted by setting and by host.
type Effects []HostEffect

// verifyAndRepair ends a change that the cluster has stored. A member that has crashed between its restart and the commit
// has returned to the former values, so it is restarted once more.
func (r *Run) verifyAndRepair(ctx context.Context) error {
	if err := r.awaitEffects(ctx); err != nil {
		return err
	}

	effects := r.result.Effects
	behind := effects.only(clusterconf.Outdated, clusterconf.Pending, clusterconf.Inherited)
	canRestart := r.Change.ConcernsEtcd() && !effects.has(clusterconf.NotRunning)
	if len(behind) == 0 || !canRestart {
		return effects.failure()
	}

	r.Host.Log().Warnf("applying the settings again, because they are not in effect on %s", behind.hosts())
	for _, verb := range []rollout.Verb{rollout.ApplySettings, rollout.StoreSettings} {
		if err := r.session.Run(ctx, r.task(verb)); err != nil {
			return exit.Errorf("the cluster has the new settings, but they may not be in effect on %s: %w", behind.hosts(), err)
		}
	}

	return r.verify(ctx)
}

// verify returns an error if a member does not run with r.after, unless its host overrides it. It needs no session.
func (r *Run) verify(ctx context.Context) error {
	if err := r.awaitEffects(ctx); err != nil {
		return err
	}
	return r.result.Effects.failure()
}

// awaitEffects puts the effects into the result. It gives systemd time to start an etcd that has just crashed.
func (r *Run) awaitEffects(ctx context.Context) error {
	r.console().SetActivity("checking that the settings are in effect")
	deadline := time.Now().Add(min(r.Host.Settings().Timeout, rollout.ReportTimeout))
	for isFirst := true; ; isFirst = false {
		effects, err := r.observeEffects(ctx)
		if err != nil {
			return exit.Errorf("the cluster has the new settings, but the members could not be checked: %w", err)
		}

		r.result.Effects = effects
		down := effects.only(clusterconf.NotRunning)
		mayWait := ctx.Err() == nil && time.Now().Before(deadline)
		if len(down) == 0 || !mayWait {
			return nil
		}

		if isFirst {
			logrole.Activity.In(r.Host.Log()).Infof("waiting for the etcd of %s, which is down", down.hosts())
		}
		sleep.For(ctx, time.Second)
	}
}

func (r *Run) observeEffects(ctx context.Context) (Effects, error) {
	s, err := host.AwaitQuorum(ctx, r.Host.Settings().Policy, r.Host.Observe)
	if err != nil {
		return nil, err
	}

	stored, err := clusterconfexec.StoreOf(r.Host, s.Cluster).Read(ctx, r.Host.Settings().Cluster.Copy)
	if err != nil {
		return nil, exit.NotNow(err)
	}

	processes := clusterconfexec.Processes(ctx, r.Host, s)

	var effects Effects
	for _, name := range r.Change.Names() {
		for _, m := range rollout.ByName(s.Cluster.Members) {
			effect := r.after.EffectOf(name, stored.Reports[m.ID], processes[m.ID])
			effects = append(effects, HostEffect{Member: m.ID, Host: m.Name, Name: name, Effect: effect})
		}
	}

	return effects, nil
}

func (es Effects) only(kinds ...clusterconf.Effect) Effects {
	return filter.Keep(es, func(e HostEffect) bool { return slices.Contains(kinds, e.Effect) })
}

func (es Effects) has(kinds ...clusterconf.Effect) bool { return len(es.only(kinds...)) > 0 }

// hosts names each host once.
func (es Effects) hosts() string {
	var names []string
	for _, e := range es {
		names = append(names, rolloutexec.HostName(e.Host, e.Member))
	}
	slices.Sort(names)
	names = slices.Compact(names)

	if len(names) == 1 {
		return "host " + names[0]
	}
	return "hosts " + strings.Join(names, ", ")
}

// effectTexts take the setting and the hosts.
var effectTexts = map[clusterconf.Effect]string{
	clusterconf.Overridden:  "%s: the change is not in effect on %s, whose own configuration overrides it",
	clusterconf.Inherited:   "%s keeps its inherited value on %s, until you run this command again while all members are up",
	clusterconf.Unconfirmed: "%s is configured that way on %s, but that cannot be confirmed for the running etcd",
	clusterconf.Outdated:    "the change of %s is not in effect on %s, whose etcd has not started with it",
	clusterconf.NotRunning:  "the change of %s is not in effect on %s, whose etcd is down",
}

// describe returns a sentence for each of these kinds and each setting that has it.
func (es Effects) describe(kinds ...clusterconf.Effect) (sentences []string) {
	for _, kind := range kinds {
		bySetting := map[clusterconf.Name]Effects{}
		for _, e := range es.only(kind) {
			bySetting[e.Name] = append(bySetting[e.Name], e)
		}
		for _, name := range slices.Sorted(maps.Keys(bySetting)) {
			sentences = append(sentences, fmt.Sprintf(effectTexts[kind], name.Flag(), bySetting[name].hosts()))
		}
	}
	return sentences
}

func (es Effects) failure() error {
	failures := es.describe(clusterconf.Outdated, clusterconf.NotRunning)
	if len(failures) == 0 {
		return nil
	}

	hint := "check that etcd does not crash there, and that no script that starts it sets another value; then run this command again"
	if es.has(clusterconf.NotRunning) {
		hint = "start that etcd, and then run this command again"
	}
	return exit.NotNow(fmt.Errorf("the cluster has the new settings, but %s", strings.Join(failures, "; "))).WithHint(advice.Text(hint)).Resumable()
}
