// Package status implements the command status. It adds what is known about a cluster beyond its members, such as
// pending restarts and the progress of a rotation of the secret, and has package render print it.
//
// The output has three forms: a screen for a terminal, text for a pipe, and JSON. The exit status is in an exit.Error,
// which the caller prints after the report. For a terminal, that error may have an advice.Form: a verdict of one line,
// its effect and its cause, and the steps to take. Package risk finds the warnings, as it does for doctor.
package status

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of status.
type Command struct {
	CanStop, Defects bool
	Printer          output.Printer
	Console          *screen.Console // nil unless a person follows the log
	// OwnRestartReasons are the reasons why this host's etcd needs a restart.
	OwnRestartReasons []string
	// RunsWithPeerCheck is the result of ports.RunsWithPeerCheck.
	RunsWithPeerCheck bool
	// Mistakes keep this host's etcd from starting.
	Mistakes []render.Mistake
	// IsConfigured means that the host's configuration is in use. Otherwise the advice names SecretFile.
	IsConfigured bool
	SecretFile   string
	Own          risk.OwnHost
	// Unadopted is nil on a configured host. Its diagnosis needs the Certificates of this host.
	Unadopted    *firstaid.Host
	Certificates []host.Certificate
	// Explain may replace the result with an error that says better why no member answers.
	Explain func(context.Context, settings.Settings, joiner.Observation, error) error
}

// backupTimeout limits the wait for the destination of the snapshots. After that, status shows what the hosts have reported.
const backupTimeout = 2 * time.Second

// exitFor returns an error with the exit status for a cluster that has a quorum.
func (c Command) exitFor(s joiner.Status) error {
	if c.CanStop {
		return host.ExitUnlessCanStop(s)
	}
	return host.ExitIfFragile(s)
}

// PrintOnce prints the status if a cluster is found, and returns an error with the exit status.
func (c Command) PrintOnce(ctx context.Context, h *host.Host) error {
	s, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	if err != nil {
		return err
	}

	s = c.withDivergence(ctx, h, s)
	if !c.CanStop && c.Unadopted == nil {
		o = c.Own.WithLaterBackup(ctx, o, s)
	}

	p := h.Settings().Policy
	result := c.ownHost(ctx, o).Explain(cmp.Or(host.RequireQuorum(p, o, s), c.exitFor(s)), p.Unit, o)
	result = c.Explain(ctx, h.Settings(), o, tokenstate.ExplainAbsence(ctx, h.BucketToken(), p, o, result))
	if _, isTerminal := c.Printer.Terminal(); isTerminal && !s.Quorum && !c.CanStop {
		// This modifies result: its form then begins with the reasons why this host's etcd cannot start.
		c.Own.AddStartFaults(ctx, result, o, c.Mistakes)
	}

	// A cluster that denies access is treated as not found, because its members would wrongly be shown as down.
	hasFoundCluster := host.KnownStatus(p, o, s).Voters > 0 && !host.WaitingCannotHelp(p, o, s)
	if c.Unadopted != nil {
		return c.printUnadopted(ctx, h, o, s, hasFoundCluster, result)
	}

	if hasFoundCluster {
		if c.CanStop && result == nil {
			result = c.checkReboot(ctx, h, s, o)
		}

		shown := c.gather(ctx, h, o, s)
		shown.succeeds = result == nil
		shown.extras.Next = shown.nextSteps(result)
		shown.outage = c.takeVerdict(result)
		if err := c.Printer.Result("the status", shown); err != nil {
			return err
		}
	} else if err := c.printBackup(ctx, h, o, result); err != nil {
		return err
	}

	return h.Reporter().WithHintsInFile(result)
}

// checkReboot gives a wait for Patroni the status of any other member that is not back yet.
func (c Command) checkReboot(ctx context.Context, h *host.Host, s joiner.Status, o joiner.Observation) error {
	err := restart.CheckReboot(ctx, h, h.PatroniAt(c.Console), s, o)
	if wait, _ := errors.AsType[*exit.Error](err); exit.Retryable(err) {
		wait.Code = exit.CodeFragile
	}
	return err
}

// takeVerdict moves the verdict from the form of an error to the screen of the status, so that the error adds only the
// steps below that screen. It returns nil if there is no form or no screen.
func (c Command) takeVerdict(err error) *advice.Form {
	failed, _ := errors.AsType[*exit.Error](err)
	if _, isTerminal := c.Printer.Terminal(); !isTerminal || failed == nil || failed.Form == nil {
		return nil
	}

	verdict := failed.Form
	failed.Form = &advice.Form{Steps: verdict.Steps}
	return verdict
}

// ownHost lets the advice name the latest backup, except for --can-stop, which scripts run in a loop.
func (c Command) ownHost(ctx context.Context, o joiner.Observation) risk.OwnHost {
	if c.CanStop {
		return c.Own
	}
	return c.Own.WithBackups(ctx, o)
}

func backupObserver(h *host.Host, store etcdapi.Store) snapshots.Observer {
	return snapshots.Observer{Settings: h.Settings(), Store: store, Timeout: backupTimeout, IsThorough: true}
}

// printBackup describes the latest backup while no member answers, so that the operator sees what a restore would
// bring. It prints nothing with -o json, where the steps of the error must be the only object.
func (c Command) printBackup(ctx context.Context, h *host.Host, o joiner.Observation, result error) error {
	if c.CanStop || c.Printer.IsJSON() || exit.Code(result) != joiner.ExitNotNow {
		return nil
	}

	page := render.BackupPage{Backup: backupObserver(h, nil).ObserveAlone(ctx, o.Disk).Backup(), Now: time.Now()}
	if page.Backup.Kind == "" {
		return nil
	}

	if _, isTerminal := c.Printer.Terminal(); !isTerminal { // scripts take any output for the status of a cluster
		for line := range strings.Lines(page.Text()) {
			logging.PrintMessage(h.Log().Out, strings.TrimSuffix(line, "\n"))
		}
		return nil
	}

	page.Outage = c.takeVerdict(result)
	return c.Printer.Result("the status", output.Drawn(page.Text(), page, page.Draw))
}

// withDivergence compares the members' keys, except for --can-stop, which scripts run in a loop.
func (c Command) withDivergence(ctx context.Context, h *host.Host, s joiner.Status) joiner.Status {
	if c.CanStop {
		return s
	}
	return h.WithDivergence(ctx, s)
}

// Observer returns the observations for Watch.
func (c Command) Observer(h *host.Host) host.ObserveFunc {
	return func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		s, o, err := h.Observe(ctx)
		return c.withDivergence(ctx, h, s), o, err
	}
}

// gather adds what the observation lacks, and logs the warnings.
func (c Command) gather(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status) report {
	log := h.Log()
	store := h.Store(s.Cluster.ID)
	s.Cluster.Members = h.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	s.Auth = admin.Of(h).AuthState(ctx, o)
	s.FileSizes = fileSizes(ctx, store, s.Cluster)

	var found findings
	if !c.CanStop { // skip the slow checks: scripts run --can-stop in a loop
		found = c.warnOfRisks(ctx, h, o, s)
		s.Token = found.token
		s.Restarts = restart.PendingRestartReasons(ctx, store, s, c.OwnRestartReasons)
	}

	logins := admin.KeptLogins(ctx, h.Client().Logins, h.Settings().EtcdConf, s)
	if warning := render.LoginsWarning(logins, found.settings.AllReport); warning != nil {
		logrole.Warnf(log, "%s", warning)
	}

	extras := c.querySecrets(ctx, h, s)
	extras.Backup = found.backup
	extras.Host = risk.DescribeHost(h.Settings(), o)
	extras.Faults = render.Faults{
		Mistakes:     c.Mistakes,
		Expired:      risk.ExpiredMembers(s, o.Failures),
		HasSecret:    h.Settings().IssuesCertificates(),
		BucketErrors: found.bucketErrors,
	}
	extras.Disagreements = disagreements(s, found.settings)
	extras.Rollout = rolloutexec.InProgress(ctx, log, store, h.Settings(), s)

	dropsSecret := extras.Progress != nil && extras.Progress.Next == rotation.Drop
	if dropsSecret && found.settings.Record.Values[clusterconf.BucketCredentials] != "" {
		newKeys := advice.LinesOf("after the last step, " + clusterconf.NewBucketKeysAdvice)
		extras.Advice = append(newKeys, extras.Advice...)
	}

	if !c.CanStop && s.Quorum && host.CanUseKeys(s.Cluster) {
		var err error
		if extras.Elections, err = elections.Pending(ctx, store, h.Options().Root); err != nil {
			log.Warnf("an election of Patroni may be held: %v", err)
		}
	}

	return report{status: s, extras: extras, findings: found, withDefects: c.Defects, asksCanStop: c.CanStop}
}

// findings are the results of the slow checks.
type findings struct {
	backup     snapcatalog.Backup
	settings   risk.SettingsFacts
	token      *joiner.TokenProblem
	unfinished []risk.Risk
	warnings   []risk.Risk

	bucketErrors map[joiner.ID]string
}

// warnOfRisks logs the risks that status checks for.
func (c Command) warnOfRisks(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status) findings {
	store := h.Store(s.Cluster.ID)
	observer := backupObserver(h, store)
	var backups snapcatalog.BackupFacts
	var reading sync.WaitGroup
	reading.Go(func() { backups = observer.Observe(ctx, s) })
	var shared risk.SettingsFacts
	var interrupted rollout.Task
	reading.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
		defer cancel()
		shared = risk.ReadSettings(ctx, h, s)
		interrupted = risk.ReadInterrupted(ctx, h, s)
	})

	ports.WarnOfOpenPorts(ctx, h.Log(), h.Settings(), o, c.RunsWithPeerCheck)
	gateways := risk.OfGateways(s, ports.DeadGateways(ctx, h.Prober(), h.API().PatroniKeys, s))
	uploads := risk.OfUploads(s, snapshots.FailedUploads(ctx, store, s))
	token := tokenstate.FindProblem(ctx, h.API().Sources.Bootstrapping, h.Settings().Policy, o)
	reading.Wait()
	isMinor := func(r risk.Risk) bool { return r.Urgency == risk.Advice && r.Code != risk.SettingsDiffer }
	urgent := slices.DeleteFunc(risk.OfBackupsAndSettings(s, backups, shared), isMinor)

	unit := h.Settings().Policy.Unit
	found := findings{backup: backups.Backup(), settings: shared, token: token, bucketErrors: bucketErrors(s, backups)}
	switch {
	case s.Quorum: // otherwise the error names them
		found.unfinished = slices.Concat(risk.OfJob(c.Own.Job, unit), risk.OfRecovery(o.Disk), risk.OfRollout(interrupted, shared.Record))
	case s.Cluster.ID == o.Disk.ClusterID:
		found.backup = observer.ObserveAlone(ctx, o.Disk).Backup()
	}

	ofMembers := slices.Concat(risk.OfDivergence(s, unit), risk.OfStuckMembers(s, unit))
	if c.Unadopted == nil { // there, a start would not join
		ofMembers = append(ofMembers, risk.OfIdleHost(s, o.Disk, h.Settings().Policy)...)
	}
	found.warnings = risk.BesideUnfinished(found.unfinished, slices.Concat(ofMembers, gateways, uploads, urgent))
	_, isTerminal := c.Printer.Terminal()
	if !isTerminal {
		for _, w := range expiryWarnings(s, o.Failures, h.Settings().IssuesCertificates()) {
			h.Reporter().Warn(w.Text, w.Hint)
		}
	}
	for _, r := range found.warnings {
		if !isTerminal || c.Console == nil || !isOnScreen(r, s, found.bucketErrors) {
			h.Reporter().Warn(r.Text, r.Advice())
		}
	}

	return found
}

func disagreements(s joiner.Status, f risk.SettingsFacts) []render.Disagreement {
	if !f.IsKnown {
		return nil
	}

	all := []render.Disagreement{}
	for _, d := range f.Disagreements {
		all = append(all, render.Disagreement{
			Settings: d.Names,
			Members:  append([]joiner.ID{}, d.Members...),
			Text:     d.Text,
			Hint:     risk.RemedyOf(s, d).String(),
			Command:  format.OrNull(d.Set.SetCommand()),
			Remove:   append([]clusterconf.LocalLine{}, d.Remove...),
		})
	}

	return all
}

// Watch refreshes the status until a signal interrupts it. If live is nil, the frames follow each other.
func (c Command) Watch(ctx context.Context, p joiner.Policy, observe host.ObserveFunc, live *screen.Live) error {
	return host.Watch(ctx, p, observe, c.exitFor, func(s joiner.Status, result error) error {
		if c.Printer.IsJSON() {
			return render.StatusJSON(c.Printer.Out, s, time.Now())
		}

		frame := render.Frame{Policy: p, Status: s, Err: result, Now: time.Now()}
		if live == nil {
			return frame.WriteText(c.Printer.Out)
		}
		return live.Show(frame)
	})
}

// querySecrets asks the members which secrets they trust and which one they sign with. If this host has no
// secret, it sends no requests.
func (c Command) querySecrets(ctx context.Context, h *host.Host, status joiner.Status) (found render.StatusExtras) {
	if !h.Settings().IssuesCertificates() {
		return found
	}

	members, dropped := h.Secrets().Ask(ctx, status)
	// This removes from h.Settings() a secret that a rotation has dropped, so the settings are read only afterwards.
	h.Secrets().IgnoreDropped(dropped)
	found.Members = members
	s := h.Settings()
	if found.Progress = rotation.ProgressOf(s.CAs.IDs(), found.Members); found.Progress == nil {
		return found
	}

	at := rotation.HostSetup{InGroup: s.Policy.Group, Secrets: s.CAs.IDs()}
	if !c.IsConfigured {
		at.Flags = " --secret-file=" + format.ShellWord(c.SecretFile)
	} else if s.Policy.Unit != "" {
		at.Unit = format.ShellWord(s.Policy.Unit)
	}

	for _, file := range s.OwnCAFiles {
		at.CAFiles = append(at.CAFiles, format.ShellWord(file))
	}

	found.Advice = found.Progress.Advise(at)
	return found
}

// fileSizes returns the cluster size in each host's configuration file, for joiner.Status.FileSizes. It sends no
// request unless resize has set a cluster-wide size.
func fileSizes(ctx context.Context, store etcdapi.Store, c joiner.Cluster) map[joiner.ID]int {
	if c.Size == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
	defer cancel()
	infos, _ := hostinfo.ReadAll(ctx, store) // on an error, status simply names no host
	sizes := map[joiner.ID]int{}
	for member, info := range infos {
		sizes[member] = info.Size
	}
	return sizes
}
