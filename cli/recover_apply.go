package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

type recoverApplyCmd struct {
	*app
	confirm string
}

func recoverApplyCommand(a *app) *cli.Command {
	cmd := &recoverApplyCmd{app: a}
	return a.command(&cli.Command{
		Name:      "apply",
		Usage:     "make this host the cluster, as a plan says",
		UsageText: "elastic-etcd recover apply PLAN [--confirm ID] [--unit UNIT] " + globalOptions,
		Description: `On the host that the plan has chosen, it copies the data, starts etcd as a cluster of one,
and waits until that serves. On another host of the plan it archives the data, so that the
host joins as a new member. Nothing is deleted.

Without --confirm it prints what it would do, and changes nothing. If it is interrupted, run
it again: it continues.

The revision, the raft index and the raft term jump above all that clients have seen. So a watch
from an old revision ends with "compacted", and no client needs a restart. An alarm NOSPACE or
CORRUPT remains, and the command says how to clear it.

EXAMPLE:
   elastic-etcd recover apply recovery-3f2a91c0.json --confirm 3f2a91c0`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "confirm", Destination: &cmd.confirm, Usage: "the `ID` of the plan"},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(cmd.run),
	})
}

// readRecoveryPlan reads a file that recover plan has written.
func readRecoveryPlan(file string) (p recovery.Plan, err error) {
	b, err := boundedfile.Read(file)
	if err != nil {
		return p, exit.Usagef("%w", err)
	}
	if json.Unmarshal(b, &p) != nil || p.ID == "" {
		return p, exit.Usagef("%s is not a file of elastic-etcd recover plan", file)
	}
	return p, nil
}

func (cmd *recoverApplyCmd) run(ctx context.Context, c *cli.Command) error {
	r, err := cmd.openRecovery(ctx, c)
	if err != nil {
		return err
	}
	defer r.close()
	err = r.run(ctx, cmd.confirm)
	refused := (*recovery.Refusal)(nil)
	if !errors.As(err, &refused) {
		return err
	}
	if refused.Reason == recovery.NotConfirmed {
		if err := cmd.deliver("what the plan does", []byte(format.PrintableLines(r.consequences()))); err != nil {
			return err
		}
	}
	return cmd.refuseRecovery(*refused)
}

// recovering carries out a recovery plan on this host.
type recovering struct {
	*host
	target *target
	config *hostConfig // nil = this host has none
	plan   recovery.Plan
	seen   recovery.Host
	said   map[string]bool // the steps that were logged, with their texts
	alarms []string        // what to do about those of the recovered cluster
}

func (a *app) openRecovery(ctx context.Context, c *cli.Command) (*recovering, error) {
	if c.Args().Len() != 1 {
		return nil, exit.Usagef("give the file of elastic-etcd recover plan")
	}
	plan, err := readRecoveryPlan(c.Args().First())
	if err != nil {
		return nil, err
	}
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return nil, err
	}
	s, err := a.startSettings(t)
	if err == nil {
		s.etcd = etcdbin.Source{Given: true} // the start of etcd checks its version
		var w *host
		if w, err = a.open(s); err == nil {
			return newRecovering(w, t, a.host, plan), nil
		}
	}
	t.close()
	return nil, err
}

// newRecovering takes over the host and the unit. config is nil if the host has no configuration.
func newRecovering(w *host, t *target, config *hostConfig, plan recovery.Plan) *recovering {
	return &recovering{host: w, target: t, config: config, plan: plan, said: map[string]bool{}}
}

// consequences describes what the plan would do on this host, as it was last seen.
func (r *recovering) consequences() string { return r.plan.Consequences(r.seen) }

func (r *recovering) close() {
	r.host.close()
	r.target.close()
}

// run looks, decides and does one step at a time, until the plan is done. Each step can
// be done again, so a run that was killed continues with the next one.
//
// -timeout is for waiting. It begins when the data is read, and again when it is copied.
func (r *recovering) run(unlimited context.Context, confirmed string) error {
	r.readAhead(unlimited)
	ctx, cancel := context.WithTimeout(unlimited, r.s.timeout)
	defer cancel()
	for {
		step, err := r.next(ctx, confirmed)
		if err == nil {
			err = r.do(ctx, step)
		}
		quiet := unanswered{}
		switch {
		case errors.As(err, &quiet): // a leader is elected first
			r.tell(recovery.Wait, "waiting until etcd serves: "+quiet.Error())
		case err != nil || step == recovery.Done:
			return err
		case step == recovery.Prepare:
			return r.run(unlimited, confirmed)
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

func (r *recovering) next(ctx context.Context, confirmed string) (recovery.Step, error) {
	var err error
	if r.seen, err = r.look(ctx); err != nil {
		return "", err
	}
	return r.plan.Next(r.seen, confirmed)
}

// look returns what the plan needs to know of this host and its cluster.
func (r *recovering) look(ctx context.Context) (h recovery.Host, err error) {
	o, err := r.Observe(ctx)
	if err != nil {
		return h, exit.Refused(err)
	}
	d := o.Disk
	h = recovery.Host{Cluster: d.ClusterID, Member: d.MemberID, Running: d.Running, Archived: len(d.Archives) > 0}
	if d.Recovery != nil {
		h.Begun, h.Open = d.Recovery.Plan, d.Recovery.Open()
	}
	if denial, denied := joiner.NotRoot(r.s.policy, o, "finish a recovery"); denied && denial.Reason != joiner.TLSFailed && r.plan.AsksCluster(h) {
		denial.Hint += "; then run the same command again"
		return h, deniedEnd(denial)
	}
	// Before the plan is carried out, one stranger must not be able to end it.
	believed := func(c joiner.Cluster) bool { return c.ID == r.plan.Cluster && (!h.Open || d.Running || d.Trusts(c)) }
	if i := slices.IndexFunc(o.Clusters, believed); i >= 0 {
		if err := r.lookAt(ctx, o.Clusters[i], &h); err != nil {
			return h, err
		}
	}
	if err := r.lookElsewhere(ctx, o, &h); err != nil {
		return h, err
	}
	if d.State != joiner.DiskFresh && !d.Running && h.Begun == "" {
		if h.Data, err = r.disk.Survivor(r.s.policy.DataDir, r.s.policy.WALDir); err != nil {
			refused := whyNoSurvivor(err, r.target.name)
			return h, &refused
		}
	}
	return h, nil
}

// lookElsewhere asks the members that the plan leaves behind, before anything is changed,
// and again once etcd is up here: another etcd that starts later finds this one.
func (r *recovering) lookElsewhere(ctx context.Context, o joiner.Observation, h *recovery.Host) error {
	if !r.plan.AsksOthers(*h) {
		return nil
	}
	if plan, restored := joiner.BesideRestore(r.s.policy, o); restored && h.Begun == "" && h.Quorum == nil {
		return r.finish(plan)
	}
	s, found := r.plan.Former(r.s.policy.Unrelated).MayRun(r.survey(ctx, r.plan.Others(o.Disk.Members), o))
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

func (r *recovering) lookAt(ctx context.Context, c joiner.Cluster, h *recovery.Host) error {
	for _, m := range c.Members {
		h.Quorum = append(h.Quorum, m.ID)
	}
	r.alarms = r.alarmsOf(c)
	mark, err := r.api.Marked(ctx, c.ID)
	if err != nil {
		return unanswered{err}
	}
	if mark != nil {
		h.Mark = mark.Plan
	}
	return nil
}

// alarmsOf says what to do about the alarms that the cluster had when it was lost.
func (r *recovering) alarmsOf(c joiner.Cluster) (advice []string) {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == r.plan.Chosen.Member && m.Started() })
	if i < 0 {
		return nil
	}
	for _, kind := range (joiner.Status{Cluster: c}).Alarms() {
		if text := etcdctlAccess(r.s, c.Members[i].ClientURLs[0], false).Alarm(kind, 0); text != "" {
			advice = append(advice, text)
		}
	}
	return advice
}

// warnOfAlarms logs each of them once.
func (r *recovering) warnOfAlarms() {
	for _, text := range r.alarms {
		if !r.said[text] {
			r.reporter.log.Warn(text)
			r.said[text] = true
		}
	}
}

func (r *recovering) do(ctx context.Context, step recovery.Step) error {
	if err := r.wired(); err != nil && (step == recovery.Prepare || step == recovery.Start) {
		return err
	}
	switch step {
	case recovery.Prepare:
		return r.prepare()
	case recovery.Archive:
		return r.failed(r.archive(joiner.Plan{Step: joiner.StepArchive, RecordRun: true}))
	case recovery.Start:
		return r.start(ctx, step)
	case recovery.Wait:
		r.tell(step, "etcd runs: waiting until it serves as a cluster of one")
	case recovery.Mark:
		return r.mark(ctx)
	case recovery.GiveUp:
		r.tell(step, "the members that the plan leaves behind have a quorum: the plan is given up, and the data of this host is unchanged")
		return r.failed(datadir.GiveUpRecovery(r.s.policy.DataDir, r.s.policy.WALDir, r.plan.ID))
	case recovery.Done:
		r.reporter.log.Info(r.plan.Ended(r.seen))
		r.warnOfAlarms()
	}
	return nil
}

// wired returns an error if the configured unit would start etcd without elastic-etcd, which
// carries the plan out. etcd would run with the old members.
func (r *recovering) wired() error {
	if r.config == nil {
		return nil
	}
	if found := r.target.checkWiring(r.config); len(found) > 0 {
		return exit.Refused(fmt.Errorf("%s; then run the same command again", found[0].text))
	}
	return nil
}

// tell logs a step once.
func (r *recovering) tell(step recovery.Step, text string) {
	if what := string(step) + text; !r.said[what] {
		r.reporter.log.Info(text)
		r.said[what] = true
	}
}

// failed returns the exit code for an error of the disk.
func (r *recovering) failed(err error) error {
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
func (r *recovering) prepare() error {
	p := r.s.policy
	copies, err := datadir.Copy(p.DataDir, p.WALDir, r.plan.Chosen.Taken)
	if err != nil {
		return r.failed(fmt.Errorf("%w: the data is unchanged; %s, then run the same command again", err, copyHint(err)))
	}
	for _, path := range copies {
		r.reporter.log.Infof("copied the data to %s", path)
	}
	return r.failed(datadir.BeginRecovery(p.DataDir, p.WALDir, joiner.RecoveryRecord{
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

func (r *recovering) barred() []joiner.ID {
	ids := make([]joiner.ID, len(r.plan.Barred))
	for i, m := range r.plan.Barred {
		ids[i] = m.ID
	}
	return ids
}

// start starts the unit of etcd. Without one, a human or a script does that.
func (r *recovering) start(ctx context.Context, step recovery.Step) error {
	if r.target.manager == nil {
		r.tell(step, "waiting for etcd: start it now as this host always does, by elastic-etcd")
		return nil
	}
	r.tell(step, "starting "+r.target.name)
	if err := r.target.manager.Start(ctx, r.target.name); err != nil {
		return exit.NotNow(fmt.Errorf("%w: systemctl status %s says why; then run the same command again", err, r.target.name))
	}
	return nil
}

// mark writes the mark before it removes the record: a run that is killed between them
// writes it again.
func (r *recovering) mark(ctx context.Context) error {
	mark := joiner.Recovered{Plan: r.plan.ID, Member: r.plan.Chosen.Member, Barred: r.barred(), Time: time.Now()}
	if err := r.api.MarkRecovered(ctx, r.plan.Cluster, mark); err != nil {
		r.warnOfAlarms() // an earlier release may have carried out the plan, and etcd dropped its mark
		return unanswered{err}
	}
	return r.failed(datadir.EndRecovery(r.s.policy.DataDir, r.plan.ID))
}
