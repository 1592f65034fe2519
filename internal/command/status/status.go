// Package status implements the command status. It adds what is known about a cluster beyond its members, such as
// pending restarts and the progress of a rotation of the secret, and has package render print it.
//
// Its findings are the urgent ones of package diagnosis, which doctor shows too.
package status

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of status.
type Command struct {
	CanStop, Defects bool
	Printer          output.Printer
	Host             diagnosis.Host
	// RunsWithPeerCheck is the result of ports.RunsWithPeerCheck.
	RunsWithPeerCheck bool
	// IsConfigured means that the host's configuration is in use. Otherwise the advice names SecretFile.
	IsConfigured bool
	SecretFile   string
}

var budget = diagnosis.Budget{Total: 5 * time.Second, Reads: 4 * time.Second}

// backupTimeout limits the wait for the destination of the snapshots, if no quorum answers.
const backupTimeout = 2 * time.Second

// exitFor returns an error with the exit status for a cluster that has a quorum.
func (c Command) exitFor(s joiner.Status) error {
	if c.CanStop {
		return host.ExitUnlessCanStop(s)
	}
	return host.ExitIfFragile(s)
}

// PrintOnce prints the status, and returns an error with the exit status.
func (c Command) PrintOnce(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	r, err := c.diagnose(ctx, h, t)
	if err != nil {
		return err
	}
	if exit.Code(r.result) == joiner.ExitNotConfigured && r.Unadopted == nil {
		return r.NoStatus
	}

	// A cluster that denies access is treated as not found, because its members would wrongly be shown as down.
	hasFoundCluster := r.Status.Voters > 0 && !host.WaitingCannotHelp(r.Policy, r.Seen, r.Status)
	if hasFoundCluster {
		c.complete(ctx, h, &r)
	} else {
		r.Status = joiner.Status{}
	}

	ownData := r.Seen.Disk
	mayRestore := exit.Code(r.result) == joiner.ExitNotNow && (!hasFoundCluster || r.Status.Cluster.ID == ownData.ClusterID)
	if mayRestore && !c.CanStop { // the operator must see what a restore would bring
		alone := snapshots.Observer{Settings: h.Settings(), Timeout: backupTimeout, IsThorough: true}
		r.extras.Backup = alone.ObserveAlone(ctx, ownData).Backup()
	}

	if r.Unadopted != nil { // no setting starts the backups here. adopt --all does, and asks for the secret
		r.extras.Backup.LacksTimers, r.extras.Backup.LacksSecret = true, true
	}

	if !hasFoundCluster && c.Printer.IsJSON() { // the object of the failure has the finding
		return r.result
	}
	if err := c.Printer.Result("the status", r); err != nil {
		return err
	}

	if c.Printer.Format == output.Nagios {
		return exit.Silently(int(r.Check().State))
	}
	return h.Reporter().WithHintsInFile(r.result)
}

func (c Command) diagnose(ctx context.Context, h *host.Host, t *etcdunit.Target) (r report, err error) {
	r = report{withDefects: c.Defects, asksCanStop: c.CanStop}
	observe := func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		return host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	}

	if !c.CanStop {
		r.Diagnosis, err = c.Host.Diagnose(ctx, h, t, budget, observe)
		r.result = r.Health()
		return r, err
	}

	s, o, err := observe(ctx)
	if err != nil {
		return r, err
	}

	r.Diagnosis = c.Host.Quick(ctx, h, t, o)
	if r.result = cmp.Or(r.Failure(), host.ExitUnlessCanStop(s)); r.result == nil {
		r.result = c.checkReboot(ctx, h, s, o)
	}
	return r, nil
}

// checkReboot gives a wait for Patroni the status of any other member that is not back yet.
func (c Command) checkReboot(ctx context.Context, h *host.Host, s joiner.Status, o joiner.Observation) error {
	err := restart.CheckReboot(ctx, h, h.Patroni(), s, o)
	if wait, _ := errors.AsType[*exit.Error](err); exit.Retryable(err) {
		wait.Code = exit.CodeFragile
	}
	return err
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

// complete adds what is no finding: the operations that are in progress, and the details of the members.
func (c Command) complete(ctx context.Context, h *host.Host, r *report) {
	s, store := &r.Status, h.Store(r.Status.Cluster.ID)
	s.FileSizes = fileSizes(ctx, store, s.Cluster)
	if c.CanStop {
		s.Cluster.Members = h.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	} else {
		ports.WarnOfOpenPorts(ctx, h.Log(), h.Settings(), r.Seen, c.RunsWithPeerCheck)
	}

	if c.CanStop || !r.HasSecret { // without a secret, auth is the operator's own matter, of which only doctor speaks
		s.Auth = admin.Of(h).AuthState(ctx, r.Seen)
	}

	r.extras = c.querySecrets(ctx, h, *s)
	r.extras.Backup = r.Backup.Backup()
	r.extras.Disagreements = disagreements(*s, r.Settings)
	r.extras.Rollout = rolloutexec.InProgress(ctx, h.Log(), store, h.Settings(), *s)
	r.extras.Elections = r.HeldElections

	dropsSecret := r.extras.Progress != nil && r.extras.Progress.Next == rotation.Drop
	if dropsSecret && r.Settings.Record.Values[clusterconf.BucketCredentials] != "" {
		newKeys := advice.LinesOf("after the last step, " + clusterconf.NewBucketKeysAdvice)
		r.extras.Advice = append(newKeys, r.extras.Advice...)
	}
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
			return c.Printer.Result("the status", screen.DrawFunc(frame.DrawInSequence))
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
