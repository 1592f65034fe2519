// Package disaster implements the recover and restore commands, which bring back a cluster that has permanently lost
// its quorum. recover continues from the data of a surviving member, and restore from a snapshot.
//
// Packages recovery and joiner make the decisions, and do no I/O. This package reads the disk and probes the members
// for them, and executes the steps that they decide on.
package disaster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/recovery"
)

// Recovery executes a recovery plan on this host.
type Recovery struct {
	*host.Host
	target *etcdunit.Target
	config *conffile.Config // nil if this host has no configuration
	plan   recovery.Plan
	seen   recovery.Host   // the latest observation
	logged map[string]bool // the messages that have been logged, so that they are not repeated
	alarms []string        // advice about the alarms of the recovered cluster
}

// NewRecovery returns a Recovery that owns h and t: its Close closes both. config is nil if the
// host has no configuration.
func NewRecovery(h *host.Host, t *etcdunit.Target, config *conffile.Config, plan recovery.Plan) *Recovery {
	return &Recovery{Host: h, target: t, config: config, plan: plan, logged: map[string]bool{}}
}

// Consequences describes what the plan would do on this host, based on the latest observation.
func (r *Recovery) Consequences() string { return r.plan.Consequences(r.seen) }

// Close closes the host and the target.
func (r *Recovery) Close() {
	r.Host.Close()
	r.target.Close()
}

// Run observes, decides and executes one step at a time until the plan is done. Every step can be repeated, so a run
// that was killed can be continued by another. confirmedID is the value of --confirm.
//
// --timeout limits only the waiting, not the reading and copying of the data, which can take long. Its clock therefore
// starts once the data has been read, and starts again once the data has been copied.
func (r *Recovery) Run(unlimited context.Context, confirmedID string) error {
	r.ReadAhead(unlimited)
	ctx, cancel := context.WithTimeout(unlimited, r.Settings.Timeout)
	defer cancel()
	for {
		step, err := r.nextStep(ctx, confirmedID)
		if err == nil {
			err = r.runStep(ctx, step)
		}
		var noAnswer notServingError
		switch {
		case errors.As(err, &noAnswer): // etcd may still be electing a leader
			r.logOnce(recovery.Wait, "waiting until etcd serves: "+noAnswer.Error())
		case err != nil || step == recovery.Done:
			return err
		case step == recovery.Prepare:
			return r.Run(unlimited, confirmedID)
		case step != recovery.Wait && step != recovery.Start:
			continue
		}
		sleep.For(ctx, time.Second)
		switch {
		case ctx.Err() == nil:
			continue
		case noAnswer.error != nil:
			return exit.NotNow(fmt.Errorf("%w; then run the same command again", noAnswer))
		default:
			return exit.NotNow(errors.New("etcd is not serving yet: run elastic-etcd explain to see why it does not start; then run the same command again"))
		}
	}
}

// notServingError is the error of a request to a cluster that has only just started. Run retries after such an error.
type notServingError struct{ error }

// nextStep observes, and returns the step that the plan calls for.
func (r *Recovery) nextStep(ctx context.Context, confirmedID string) (recovery.Step, error) {
	var err error
	if r.seen, err = r.observe(ctx); err != nil {
		return "", err
	}
	step, err := r.plan.Next(r.seen, confirmedID)
	var refused *recovery.Refusal
	asksConsent := errors.As(err, &refused) && refused.Reason == recovery.NotConfirmed
	if asksConsent || step == recovery.Prepare {
		r.warnOfAuth()
	}
	return step, err
}

// logOnce logs text, unless it has been logged for this step before.
func (r *Recovery) logOnce(step recovery.Step, text string) {
	if what := string(step) + text; !r.logged[what] {
		r.Reporter.Log.Info(text)
		r.logged[what] = true
	}
}
