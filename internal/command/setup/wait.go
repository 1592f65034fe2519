package setup

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	poll = 200 * time.Millisecond
	// electionTime is how long etcd may need to become ready even if all members are up.
	electionTime = 3 * time.Second
	// surveyPause is the interval between probes of the other members.
	surveyPause = 2 * time.Second
)

// Watch monitors the start of etcd, and prints what the start is waiting for. The start does not depend on it, so it
// can be interrupted at any time.
type Watch struct {
	Unit               string
	DeadAfter, Timeout time.Duration // from the host's configuration
	LacksNew           bool          // see Report.LacksNew
	PeerURLs           []string      // of this host
	// Obstacles says what a running etcd is waiting for. It may take several seconds.
	Obstacles func(context.Context) cause
	// AwaitedHosts is like Obstacles, for the time in which a new host waits for the other initial members.
	AwaitedHosts func(context.Context) cause
	// IsVoter reports whether this host's member is known to be a voter.
	IsVoter func(context.Context) bool
	// Decide repeats the decision of the start.
	Decide func(context.Context) joiner.Plan

	progress  progress
	probedIn  string     // the state of the unit to which the next two fields belong
	obstacles cause      // the last answer of Obstacles or AwaitedHosts
	pending   chan cause // delivers the next answer; nil unless a call is pending
}

// Wait returns nil once etcd serves, and its member is a voter.
func (w *Watch) Wait(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return exit.Unexpected(err)
	}
	defer m.Close()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for end := time.Now().Add(w.DeadAfter + w.Timeout); ; sleep.For(ctx, poll) {
		state, err := m.State(ctx, w.Unit)
		switch {
		case ctx.Err() != nil || time.Now().After(end):
			w.progress.keep()
			return w.notServingYet()
		case err != nil: // systemd drops requests while it reloads
		case state.Active == "active" && !state.Queued:
			err := w.awaitVoter(ctx, manager{m}, end)
			if err != nil || isStillActive(ctx, m, w.Unit, state) {
				return err
			}
		case isDown(state) && !staysDown(ctx, m, w.Unit):
			w.progress.show(waitsForHost)
		case isDown(state):
			return w.explainFailure(ctx, state)
		default:
			w.refreshObstacles(ctx, state)
			w.progress.show(w.describe(state, time.Now()))
		}
	}
}

// notServingYet returns the error for a wait that was interrupted or has timed out. At a terminal it gives no steps,
// because the wait has already printed them.
func (w *Watch) notServingYet() error {
	err := exit.NotNow(advice.Errorf("etcd is not serving yet, but keeps trying: "+
		"to see what it is waiting for, run: `systemctl status %s`", w.Unit))
	return err.WithForm(advice.Form{
		Verdict: "etcd is not serving yet, but keeps trying",
		Notes:   []string{"What it is waiting for: systemctl status " + format.ShellWord(w.Unit)},
	})
}

// explainFailure returns the error for a start that has failed. The status of the unit has only the reason and the text
// of a refusal, so it repeats the decision to get the advice.
func (w *Watch) explainFailure(ctx context.Context, state generator.State) error {
	err := exit.Refused(advice.Errorf("this host is set up, but etcd did not start: %s; for the log, run: "+
		"`journalctl -u %s`", cmp.Or(state.Status, "it is "+state.Active), w.Unit))
	plan, isEnd := logging.ParseEnd(state.Status)
	if !isEnd {
		return err
	}

	if again := w.Decide(ctx); again.Reason == plan.Reason {
		plan = again
	}

	form := exit.OfPlan(plan).Shown()
	form.Effect = "This host is set up, but its etcd did not start."
	form.Notes = append(slices.Clone(form.Notes), "The log: journalctl -u "+format.ShellWord(w.Unit))
	return err.WithForm(form)
}

// decideAgain returns the plan of a start at this moment, with the commands and the form that systemd's status lacks.
func decideAgain(ctx context.Context, s settings.Settings) joiner.Plan {
	o := observe(ctx, s)
	if denial, isDenied := joiner.ShutOut(s.Policy, o); isDenied {
		return denial
	}
	return joiner.Decide(s.Policy, o)
}

var waitsForHost = phase{topic: "dead", text: "Waiting for the network and the disks", isRoutine: true}

func isDown(s generator.State) bool {
	stopped := s.Active == "failed" || s.Active == "inactive"
	return stopped && !s.Queued
}

// unitReader is the part of systemd that reports the state of a unit.
type unitReader interface {
	State(ctx context.Context, unit string) (generator.State, error)
}

// isStillActive reports whether the same etcd is still running. The data shows a voter even if etcd has crashed since.
func isStillActive(ctx context.Context, m unitReader, unit string, before generator.State) bool {
	now, err := m.State(ctx, unit)
	return err == nil && now.Active == "active" && now.Invocation == before.Invocation
}

// staysDown reports whether nothing is going to start etcd again. If a mount fails, systemd cancels the start, and a
// helper, the disk unit (generator.DiskUnit), starts etcd again once the disk is mounted. The disk unit exits after it
// has requested that start, so the state of the disk unit must be read before the state of etcd's unit.
func staysDown(ctx context.Context, m unitReader, unit string) bool {
	disk, diskErr := m.State(ctx, generator.DiskUnit(unit))
	etcd, err := m.State(ctx, unit)
	return diskErr == nil && err == nil && !host.IsActiveOrStarting(disk) && isDown(etcd)
}

// refreshObstacles keeps w.obstacles up to date while the start waits for other hosts. It never blocks.
func (w *Watch) refreshObstacles(ctx context.Context, s generator.State) {
	var probe func(context.Context) cause
	switch {
	case s.Sub == "start":
		probe = w.Obstacles
	case s.Sub == "condition" && logging.ParseWait(s.Status).Reason == joiner.InitialMembersUnproven:
		probe = w.AwaitedHosts
	}

	if probe == nil || s.Sub != w.probedIn {
		w.probedIn, w.obstacles, w.pending = s.Sub, cause{}, nil
		return
	}

	select {
	case w.obstacles = <-w.pending:
		w.pending = nil
	default:
	}

	if w.pending == nil {
		answer := make(chan cause, 1)
		w.pending = answer
		go func() {
			sleep.For(ctx, surveyPause)
			if ctx.Err() == nil {
				answer <- probe(ctx)
			}
		}()
	}
}

// describe says what the start is waiting for.
func (w *Watch) describe(s generator.State, now time.Time) phase {
	wait := logging.ParseWait(s.Status)
	switch {
	case s.Sub == "condition" && wait.Reason != "":
		return w.describeWait(wait, now.Sub(s.Since))
	case s.Sub == "start" && now.Sub(s.Since) > electionTime:
		return phase{
			topic:     s.Sub + w.obstacles.text,
			text:      cmp.Or(w.obstacles.text, "etcd is starting."),
			form:      w.obstacles.form,
			isRoutine: w.obstacles.text == "",
		}
	case strings.HasPrefix(s.Sub, "auto-restart") && awaitedProofs(s.Status) && w.progress.current.form != nil:
		return w.progress.current // it names the cause, which the status does not know
	case strings.HasPrefix(s.Sub, "auto-restart"):
		why := cmp.Or(s.Status, "etcd has exited; for the reason, run: journalctl -u "+format.ShellWord(w.Unit))
		return phase{topic: s.Sub, text: "systemd is retrying: " + why, form: w.retryForm(s.Status)}
	case s.Sub == "dead":
		return waitsForHost
	}

	return w.progress.current
}

// awaitedProofs reports whether a start has ended because other listed hosts gave no proof in time.
func awaitedProofs(status string) bool {
	plan, isEnd := logging.ParseEnd(status)
	return isEnd && plan.Reason == joiner.InitialMembersUnproven
}

// describeWait omits the time that is left, because that applies to a single attempt, and systemd retries.
func (w *Watch) describeWait(wait logging.Wait, waited time.Duration) phase {
	p := phase{topic: string(wait.Reason), text: "Waiting: " + wait.Text, hint: wait.Hint}
	switch {
	case wait.Reason == joiner.InitialMembersUnproven && w.obstacles.text != "":
		c := w.obstacles
		return phase{topic: p.topic + c.text, text: c.text, form: c.form, isUrgent: c.isUrgent}
	case wait.Reason == joiner.InitialMembersUnproven && waited < repeatInterval:
		return phase{topic: p.topic, text: "Waiting until all listed hosts have shown that they are empty", isRoutine: true}
	case wait.Reason == joiner.InitialMemberWatch:
		text := fmt.Sprintf("Making sure that the cluster is new: bootstrapping it in %s or sooner", max(w.DeadAfter-waited, 0).Round(time.Second))
		return phase{topic: p.topic, text: text, isRoutine: true}
	case wait.Reason == joiner.WatchMembers: // this wait needs no action
		return phase{topic: p.topic, text: p.text, isRoutine: true}
	case wait.Reason == joiner.ClusterUnreachable && w.LacksNew:
		p.hint += "; only if this cluster has never run, press Ctrl-C and run setup again with --new"
	}

	form := w.waitForm(joiner.Plan{Reason: wait.Reason, Text: wait.Text, Hint: p.hint})
	p.form = &form
	return p
}

// retryForm describes the refusal after which systemd starts the unit again. It is nil if etcd itself has exited.
func (w *Watch) retryForm(status string) *advice.Form {
	plan, isEnd := logging.ParseEnd(status)
	if !isEnd {
		return nil
	}

	form := w.waitForm(plan)
	form.Effect = "etcd has not started yet, and systemd keeps trying."
	return &form
}

// waitForm describes a plan of which systemd's status has only the reason and the text.
func (w *Watch) waitForm(plan joiner.Plan) advice.Form {
	form := exit.OfPlan(plan).ShownAsWait()
	if plan.Reason != joiner.MemberUndialable || len(w.PeerURLs) == 0 {
		return form
	}

	own, err := url.Parse(w.PeerURLs[0])
	if err != nil {
		return form
	}

	// setup gives all hosts the same ports.
	form.Message = nil
	form.Cause = "The members answer at their client port, so a firewall is the likely cause."
	form.Steps = []advice.Advice{
		advice.Of("open TCP port %s on each member for %s, in that host's firewall and in the network, "+
			"as in a security group. This host then joins by itself.", own.Port(), own.Hostname()),
		advice.Of("if it is open, check on each member that etcd listens there (--listen-peer-urls): "+
			"`ss -ltnp sport = :%s`", own.Port()),
	}
	return form
}

// promotionGrace is how long setup waits for the promotion unit to finish once the member is a voter. The unit still
// has to enable auth at that point, and to start the first runs of maintain and of the snapshots. etcd is already serving,
// so it is not a failure if the unit takes longer.
const promotionGrace = 30 * time.Second

// promoter is the part of systemd that awaitVoter uses.
type promoter interface {
	unitReader
	StartPromotion(ctx context.Context, etcdUnit string) error
}

// StartPromotion runs promote with the configuration of the host.
func (m manager) StartPromotion(ctx context.Context, etcdUnit string) error {
	return host.StartPromotion(ctx, m.Manager, etcdUnit, []string{"promote", "--retry", "--unit=" + etcdUnit}, []string{})
}

// awaitVoter waits until the member of the running etcd is a voter. If nothing is promoting the member, for example
// because setup was run again on a learner, it starts the promotion unit, at most once.
func (w *Watch) awaitVoter(ctx context.Context, m promoter, end time.Time) error {
	unit := host.PromotionUnit(w.Unit)
	started := false
	why := "it is catching up"
	for began := time.Now(); ; sleep.For(ctx, min(max(poll, time.Since(began)/10), surveyPause)) {
		state, err := m.State(ctx, unit) // read before IsVoter, because the unit exits after the promotion
		if w.IsVoter(ctx) {
			w.awaitUnit(ctx, m, unit)
			return nil
		}
		if wait := logging.ParseWait(state.Status); wait.Reason != "" {
			why = format.WithHint(wait.Text, wait.Hint)
		}
		switch {
		case ctx.Err() != nil || time.Now().After(end):
			return exit.NotNow(advice.Errorf("etcd is running, but its member is not a voter yet: %s; "+
				"to keep waiting, run: `elastic-etcd promote`", why))
		case err != nil: // systemd drops requests while it reloads
		case state.Masked():
			why = unit + " is masked"
			w.progress.show(phase{topic: "masked", text: "etcd is running, but its member is not a voter yet: " + why})
		case !started && !host.IsActiveOrStarting(state):
			started = true
			if err := m.StartPromotion(ctx, w.Unit); err != nil {
				why = err.Error()
			}
		case state.Active == "failed":
			return exit.Refused(advice.Errorf("etcd is running, but its member is not a voter: %s; for the log, "+
				"run: `journalctl -u %s`", cmp.Or(state.Status, "the promotion has failed"), unit))
		case time.Since(began) > time.Second:
			w.progress.show(phase{topic: "promote", text: "etcd is running, but its member is not a voter yet: " + why})
		}
	}
}

// awaitUnit waits for the promotion unit to finish, for up to promotionGrace.
func (w *Watch) awaitUnit(ctx context.Context, m promoter, unit string) {
	w.progress.console.SetActivity("Finishing the setup")
	for start := time.Now(); time.Since(start) < promotionGrace; sleep.For(ctx, poll) {
		state, err := m.State(ctx, unit)
		if err != nil || !host.IsActiveOrStarting(state) {
			return
		}
	}
	w.progress.show(phase{topic: "later", text: "The member is a voter, and " + unit + " finishes the remaining steps in the background."})
	w.progress.keep()
}

// IsVoter reports whether this host's member is known to be a voter. It reads the data directory first, because that
// needs no quorum, and a voter never becomes a learner again. It asks the cluster only if the data does not show a
// voter, for example because this release cannot read it.
func IsVoter(ctx context.Context, s settings.Settings) bool {
	disk, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	if err == nil && listsVoter(disk.Members, disk.MemberID) {
		return true
	}
	status, _ := joiner.StatusOf(s.Policy, observe(ctx, s))
	return listsVoter(status.Cluster.Members, status.Self)
}

// observe asks the sources and the members once. It returns the zero value if that fails.
func observe(ctx context.Context, s settings.Settings) joiner.Observation {
	h, err := openQuietly(s)
	if err != nil {
		return joiner.Observation{}
	}
	defer h.Close()
	_, o, err := h.Observe(ctx)
	if err != nil {
		return joiner.Observation{}
	}
	return o
}

func openQuietly(s settings.Settings) (*host.Host, error) {
	s.Etcd = etcdbin.Source{Given: true} // the version of etcd does not matter here
	return host.New(s, logging.NewQuietReporter(), host.Options{})
}

func listsVoter(members []joiner.Member, id joiner.ID) bool {
	return slices.ContainsFunc(members, func(m joiner.Member) bool { return m.ID == id && !m.Learner })
}
