// Package disaster carries out a recovery from a survivor, or a restore from a snapshot, on this
// host. The packages recovery and joiner decide each step.
package disaster

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// Recovery carries out a recovery plan on this host.
type Recovery struct {
	*host.Host
	target *target.Target
	config *hostconf.Config // nil = this host has none
	plan   recovery.Plan
	seen   recovery.Host
	logged map[string]bool // the steps that were logged, with their texts
	alarms []string        // what to do about those of the recovered cluster
}

// NewRecovery takes over the host and the unit. config is nil if the host has no configuration.
func NewRecovery(w *host.Host, t *target.Target, config *hostconf.Config, plan recovery.Plan) *Recovery {
	return &Recovery{Host: w, target: t, config: config, plan: plan, logged: map[string]bool{}}
}

// Consequences describes what the plan would do on this host, as it was last seen.
func (r *Recovery) Consequences() string { return r.plan.Consequences(r.seen) }

func (r *Recovery) Close() {
	r.Host.Close()
	r.target.Close()
}

// Run looks, decides and does one step at a time, until the plan is done. Each step can
// be done again, so a run that was killed continues with the next one.
//
// -timeout is for waiting. It begins when the data is read, and again when it is copied.
func (r *Recovery) Run(unlimited context.Context, confirmed string) error {
	r.ReadAhead(unlimited)
	ctx, cancel := context.WithTimeout(unlimited, r.Settings.Timeout)
	defer cancel()
	for {
		step, err := r.next(ctx, confirmed)
		if err == nil {
			err = r.do(ctx, step)
		}
		quiet := unanswered{}
		switch {
		case errors.As(err, &quiet): // a leader is elected first
			r.logOnce(recovery.Wait, "waiting until etcd serves: "+quiet.Error())
		case err != nil || step == recovery.Done:
			return err
		case step == recovery.Prepare:
			return r.Run(unlimited, confirmed)
		case step != recovery.Wait && step != recovery.Start:
			continue
		}
		switch {
		case pause.For(ctx, time.Second):
		case quiet.error != nil:
			return exit.NotNow(fmt.Errorf("%w; then run the same command again", quiet))
		default:
			return exit.NotNow(errors.New("etcd does not serve yet: elastic-etcd explain says why it does not start; then run the same command again"))
		}
	}
}

// unanswered is the error of a request to a cluster that has just started.
type unanswered struct{ error }

func (r *Recovery) next(ctx context.Context, confirmed string) (recovery.Step, error) {
	var err error
	if r.seen, err = r.observe(ctx); err != nil {
		return "", err
	}
	return r.plan.Next(r.seen, confirmed)
}

// observe returns what the plan needs to know of this host and its cluster.
func (r *Recovery) observe(ctx context.Context) (h recovery.Host, err error) {
	o, err := r.Observe(ctx)
	if err != nil {
		return h, exit.Refused(err)
	}
	d := o.Disk
	h = recovery.Host{Cluster: d.ClusterID, Member: d.MemberID, Running: d.Running, Archived: len(d.Archives) > 0}
	if d.Recovery != nil {
		h.Begun, h.Open = d.Recovery.Plan, d.Recovery.Open()
	}
	if denial, denied := joiner.NotRoot(r.Settings.Policy, o, "finish a recovery"); denied && denial.Reason != joiner.TLSFailed && r.plan.AsksCluster(h) {
		denial.Hint += "; then run the same command again"
		return h, host.DeniedExit(denial)
	}
	if c, found := r.plan.Trusted(o); found {
		if err := r.observeCluster(ctx, c, &h); err != nil {
			return h, err
		}
	}
	if err := r.observeOldMembers(ctx, o, &h); err != nil {
		return h, err
	}
	if d.State != joiner.DiskFresh && !d.Running && h.Begun == "" {
		if h.Data, err = r.Disk.Survivor(r.Settings.Policy.DataDir, r.Settings.Policy.WALDir); err != nil {
			refused := WhyNoSurvivor(err, r.target.Name)
			return h, &refused
		}
	}
	return h, nil
}

// observeOldMembers asks the members that the plan leaves behind, before anything is changed,
// and again once etcd is up here: another etcd that starts later finds this one.
func (r *Recovery) observeOldMembers(ctx context.Context, o joiner.Observation, h *recovery.Host) error {
	if !r.plan.AsksOthers(*h) {
		return nil
	}
	if plan, restored := joiner.BesideRestore(r.Settings.Policy, o); restored && h.Begun == "" && h.Quorum == nil {
		return r.Finish(plan)
	}
	s, found := r.plan.Former(r.Settings.Policy.Unrelated).MayRun(r.Survey(ctx, r.plan.Others(o.Disk.Members), o))
	if !found || s.Cluster != 0 {
		h.Elsewhere = s.URL
		return nil
	}
	text, hint := s.Doubt()
	if h.Begun == "" {
		return exit.NotNow(fmt.Errorf("nothing is changed: %s; %s; then run the same command again", text, hint))
	}
	return unanswered{fmt.Errorf("%s; %s", text, hint)}
}

func (r *Recovery) observeCluster(ctx context.Context, c joiner.Cluster, h *recovery.Host) error {
	for _, m := range c.Members {
		h.Quorum = append(h.Quorum, m.ID)
	}
	r.alarms = r.alarmsOf(c)
	mark, err := r.API.Marked(ctx, c.ID)
	if err != nil {
		return unanswered{err}
	}
	if mark != nil {
		h.Mark = mark.Plan
	}
	return nil
}

func (r *Recovery) do(ctx context.Context, step recovery.Step) error {
	if err := r.checkWiring(); err != nil && (step == recovery.Prepare || step == recovery.Start) {
		return err
	}
	switch step {
	case recovery.Prepare:
		return r.prepare()
	case recovery.Archive:
		return r.diskError(r.Archive(joiner.Plan{Step: joiner.StepArchive, RecordRun: true}))
	case recovery.Start:
		return r.start(ctx, step)
	case recovery.Wait:
		r.logOnce(step, "etcd runs: waiting until it serves as a cluster of one")
	case recovery.Mark:
		return r.mark(ctx)
	case recovery.GiveUp:
		r.logOnce(step, "the members that the plan leaves behind have a quorum: the plan is given up, and the data of this host is unchanged")
		return r.diskError(datadir.GiveUpRecovery(r.Settings.Policy.DataDir, r.Settings.Policy.WALDir, r.plan.ID))
	case recovery.Done:
		r.Reporter.Log.Info(r.plan.Ended(r.seen))
		r.warnOfAlarms()
	}
	return nil
}

// checkWiring returns an error if the configured unit would start etcd without elastic-etcd, which
// carries the plan out. etcd would run with the old members.
func (r *Recovery) checkWiring() error {
	if r.config == nil {
		return nil
	}
	if found := r.target.CheckWiring(r.config); len(found) > 0 {
		return exit.Refused(fmt.Errorf("%s; then run the same command again", found[0].Text))
	}
	return nil
}

// logOnce logs a step once.
func (r *Recovery) logOnce(step recovery.Step, text string) {
	if what := string(step) + text; !r.logged[what] {
		r.Reporter.Log.Info(text)
		r.logged[what] = true
	}
}

// diskError returns the exit code for an error of the disk.
func (r *Recovery) diskError(err error) error {
	switch {
	case err == nil:
		return nil
	case datadir.Passing(err):
		return exit.NotNow(err)
	}
	return exit.Refused(err)
}

// prepare copies the data first: from the record on, any start of etcd by elastic-etcd
// changes it.
func (r *Recovery) prepare() error {
	p := r.Settings.Policy
	copies, err := datadir.Copy(p.DataDir, p.WALDir, r.plan.Chosen.Taken)
	if err != nil {
		return r.diskError(fmt.Errorf("%w: the data is unchanged; %s, then run the same command again", err, copyHint(err)))
	}
	for _, path := range copies {
		r.Reporter.Log.Infof("copied the data to %s", path)
	}
	return r.diskError(datadir.BeginRecovery(p.DataDir, p.WALDir, joiner.RecoveryRecord{
		Plan: r.plan.ID, Cluster: r.plan.Cluster, Member: r.plan.Chosen.Member, Barred: r.barred()}))
}

// copyHint says what helps if the data cannot be copied.
func copyHint(err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return "make room there, or copy the data dir to a larger disk and mount that in its place"
	case errors.Is(err, syscall.EROFS):
		return "copy the data dir to another disk and mount that in its place"
	}
	return "remove the cause"
}

func (r *Recovery) barred() []joiner.ID {
	ids := make([]joiner.ID, len(r.plan.Barred))
	for i, m := range r.plan.Barred {
		ids[i] = m.ID
	}
	return ids
}

// start starts the unit of etcd. Without one, a human or a script does that.
func (r *Recovery) start(ctx context.Context, step recovery.Step) error {
	if r.target.Manager == nil {
		r.logOnce(step, "waiting for etcd: start it now as this host always does, by elastic-etcd")
		return nil
	}
	r.logOnce(step, "starting "+r.target.Name)
	if err := r.target.Manager.Start(ctx, r.target.Name); err != nil {
		return exit.NotNow(fmt.Errorf("%w: systemctl status %s says why; then run the same command again", err, r.target.Name))
	}
	return nil
}

// mark writes the mark before it removes the record: a run that is killed between them
// writes it again.
func (r *Recovery) mark(ctx context.Context) error {
	mark := joiner.Recovered{Plan: r.plan.ID, Member: r.plan.Chosen.Member, Barred: r.barred(), Time: time.Now()}
	if err := r.API.MarkRecovered(ctx, r.plan.Cluster, mark); err != nil {
		r.warnOfAlarms() // an earlier release may have carried out the plan, and etcd dropped its mark
		return unanswered{err}
	}
	return r.diskError(datadir.EndRecovery(r.Settings.Policy.DataDir, r.plan.ID))
}
