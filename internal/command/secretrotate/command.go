package secretrotate

import (
	"cmp"
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

const commandName = "secret rotate"

// Command is one invocation of secret rotate.
type Command struct {
	File                       string // the secret file
	ClientsHave                string
	DryRun, Yes, IgnorePatroni bool
	Printer                    output.Printer
	// Ask shows a preview, and asks the user a yes-or-no question about it. It is nil if nobody can answer.
	Ask func(ctx context.Context, preview output.Result, question string) bool
}

// Check rejects an invalid command line.
func (c Command) Check() error {
	switch rotation.Confirmation(c.ClientsHave) {
	case "", rotation.BothCAs, rotation.NewCertificates:
	default:
		return exit.Usagef("--clients-have=%q is not %s or %s", c.ClientsHave, rotation.BothCAs, rotation.NewCertificates)
	}
	if c.File == "" {
		return exit.Refused(errors.New("this host has no secret to rotate: run this as root on a member of a cluster that has one"))
	}
	return nil
}

// Run coordinates the rotation, and prints the result. The handlers execute this host's own part.
func (c Command) Run(ctx context.Context, h *host.Host, t *etcdunit.Target, handlers func() map[rollout.Verb]rolloutexec.Handler) error {
	signsOnly := h.Settings().SecretMode == settings.SecretSigns
	cluster := &Cluster{Host: h, Unit: t, File: c.File}
	cluster.Result = rolloutexec.Result{Command: commandName, DryRun: c.DryRun, Orders: []rolloutexec.Outcome{}}
	cluster.Begin = func(ctx context.Context, first rollout.Task) (*rolloutexec.Session, error) {
		s, err := rolloutexec.Begin(ctx, h, rolloutexec.Options{
			Title:         commandName,
			DryRun:        c.DryRun,
			Yes:           c.Yes || signsOnly, // without a restart, there is no outage to accept
			IgnorePatroni: c.IgnorePatroni,
			OwnHandler:    handlers()[first.Verb],
		})
		if err == nil && !signsOnly {
			restart.WarnOfAllDependents(ctx, h.Log(), h.Store(s.Status().Cluster.ID), t, s.Status())
		}
		return s, err
	}

	announce := func(title string) {
		logrole.Message.WithForm(h.Log(), advice.Form{Verdict: format.Capitalize(title)}).Info(title)
	}
	if signsOnly {
		w := signingRotator{hosts: cluster, file: c.File, dryRun: c.DryRun, announce: announce}
		result, failed := w.run(ctx, h.Settings().CAs.IDs(), h.Settings().SigningRecord().Read())
		return c.finish(ctx, cluster, result, failed)
	}

	applications, err := cluster.Applications(ctx)
	if err != nil {
		return err
	}

	w := Rotator{
		World:        cluster,
		Applications: applications,
		File:         c.File,
		Command:      c.commandToContinue(),
		DryRun:       c.DryRun,
		Confirmed:    rotation.Confirmation(c.ClientsHave),
		Announce:     announce,
	}
	if c.Ask != nil {
		w.Ask = func(ctx context.Context, q Question) bool {
			// The user may take hours to answer. Finish the rolling operation first, so that the hosts
			// can do their maintenance and take part in other rolling operations in the meantime.
			cluster.End(ctx, nil)
			return c.Ask(ctx, q, "Does every application have these files? [y/N] ")
		}
	}

	result, failed := w.Run(ctx)
	return c.finish(ctx, cluster, result, failed)
}

// finish ends the session, and prints the result.
func (c Command) finish(ctx context.Context, cluster *Cluster, result Result, failed error) error {
	if result.Finished && !c.DryRun {
		cluster.RecordDropped(ctx)
		if cluster.Host.Settings().Cluster.Copy.Values[clusterconf.BucketCredentials] != "" {
			result.BucketAdvice = new(clusterconf.NewBucketKeysAdvice)
		}
	}

	rolling := cluster.End(ctx, failed)
	if result.Finished && !c.DryRun { // only now, so that the other hosts do not wait for the bucket
		if err := snapshots.CheckBucketWith(ctx, cluster.Host.Settings(), result.New); err != nil {
			result.warnOfBackups(err)
		}
	}
	return cmp.Or(failed, c.Printer.Result("the report", report{rolling, result}))
}

// commandToContinue returns the command line that continues the rotation, with the confirmation
// flags of this run.
func (c Command) commandToContinue() string {
	line := "elastic-etcd " + commandName
	if c.Yes {
		line += " --yes"
	}
	if c.IgnorePatroni {
		line += " --ignore-patroni"
	}
	return line
}

// report is the output of the command.
type report struct {
	rolloutexec.Result
	Rotation Result `json:"rotation"`
}
