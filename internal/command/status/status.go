// Package status implements the command status. It adds what is known about a cluster beyond its members, such as
// pending restarts and the progress of a rotation, and has package render print it.
package status

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of status.
type Command struct {
	CanStop, Defects bool
	Printer          output.Printer
	// OwnRestartReasons are the reasons why this host's etcd needs a restart.
	OwnRestartReasons []string
	// IsConfigured means that the host's configuration is in use. Otherwise the advice names SecretFile.
	IsConfigured bool
	SecretFile   string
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
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return err
	}

	result := cmp.Or(host.RequireQuorum(h.Settings.Policy, o, s), c.exitFor(s))
	if host.KnownStatus(h.Settings.Policy, o, s).Voters > 0 && !host.WaitingCannotHelp(h.Settings.Policy, o, s) { // a cluster was found
		store := h.Store(s.Cluster.ID)
		s.Cluster.Members = h.Probes.WithQuotas(ctx, s.Cluster.Members)
		s.Auth, s.FileSizes = admin.Of(h).AuthState(ctx, o), fileSizes(ctx, store, s.Cluster)
		var backup snapcatalog.Backup
		var shared risk.SettingsFacts
		if !c.CanStop { // skip the slow checks: scripts run --can-stop in a loop
			backup, shared, s.Token = warnOfRisks(ctx, h, o, s)
			s.Restarts = restart.PendingRestartReasons(ctx, store, s, c.OwnRestartReasons)
		}
		if warning := render.LoginsWarning(admin.KeptLogins(ctx, h.Client.Logins, h.Settings.EtcdConf, s), shared.AllReport); warning != "" {
			h.Reporter.Log.Warn(warning)
		}
		extras := c.querySecrets(ctx, h, s)
		extras.Backup = backup
		extras.Disagreements = disagreements(s, shared)
		if p := extras.Progress; p != nil && p.Next == rotation.Drop && shared.Record.Values[clusterconf.BucketCredentials] != "" {
			extras.Advice.Text = slices.Insert(extras.Advice.Text, 0, "after the last step, "+clusterconf.NewBucketKeysAdvice)
		}
		extras.Rollout = rolloutexec.InProgress(ctx, h.Reporter.Log, store, h.Settings, s)
		if !c.CanStop && s.Quorum && host.CanUseKeys(s.Cluster) {
			if extras.Elections, err = elections.Pending(ctx, store, h.Root); err != nil {
				h.Reporter.Log.Warnf("an election of Patroni may be held: %v", err)
			}
		}
		shown := report{status: s, extras: extras, withDefects: c.Defects, asksCanStop: c.CanStop, succeeds: result == nil}
		if err := c.Printer.Result("the status", shown); err != nil {
			return err
		}
	}

	result = tokenstate.ExplainAbsence(ctx, h.BucketToken(), h.Settings.Policy, o, result)
	return h.Reporter.WithHintsInFile(c.Explain(ctx, h.Settings, o, result))
}

// warnOfRisks logs the risks that status checks for, and returns the findings that are part of its output.
func warnOfRisks(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status) (snapcatalog.Backup, risk.SettingsFacts, *joiner.TokenProblem) {
	store := h.Store(s.Cluster.ID)
	observer := snapshots.Observer{Settings: h.Settings, Store: store, Timeout: backupTimeout}
	var backups snapcatalog.BackupFacts
	var reading sync.WaitGroup
	reading.Go(func() { backups = observer.Observe(ctx, s) })
	var shared risk.SettingsFacts
	reading.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, host.StatusTimeout)
		defer cancel()
		shared = risk.ReadSettings(ctx, h, s)
	})

	ports.WarnOfOpenPorts(ctx, h.Reporter.Log, h.Settings, o)
	gateways := risk.OfGateways(s, ports.DeadGateways(ctx, h.Prober(), h.PatroniKeys, s))
	uploads := risk.OfUploads(s, snapshots.FailedUploads(ctx, store, s))
	token := tokenstate.FindProblem(ctx, h.Sources.Founding, h.Settings.Policy, o)
	reading.Wait()
	isMinor := func(r risk.Risk) bool { return r.Urgency == risk.Advice && r.Code != risk.SettingsDiffer }
	urgent := slices.DeleteFunc(risk.OfBackupsAndSettings(s, backups, shared), isMinor)
	for _, r := range slices.Concat(risk.OfStuckMembers(s, h.Settings.Policy.Unit), gateways, uploads, urgent) {
		h.Reporter.Warn(r.Text, r.Remedy.String())
	}

	return backups.Backup(), shared, token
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
	if !h.Settings.IssuesCertificates() {
		return found
	}

	members, dropped := h.Secrets().Ask(ctx, status)
	h.Secrets().IgnoreDropped(dropped)
	found.Members = members
	s := h.Settings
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

// report is the output of status.
type report struct {
	status      joiner.Status
	extras      render.StatusExtras
	withDefects bool
	asksCanStop bool
	succeeds    bool // the exit status is 0
}

func (r report) Draw(p *screen.Page) {
	switch {
	case r.asksCanStop && r.succeeds:
		_, why := r.status.CanStop()
		p.Styled(screen.Good, "This host's etcd can stop now")
		p.Text(why)
	case r.asksCanStop:
		p.Styled(screen.Bad, "This host's etcd must not stop now") // the error says why
	}

	p.Gap()
	render.StatusScreen{Status: r.status, Extras: r.extras, Defects: r.withDefects, Now: time.Now()}.Draw(p)

	mustNotStop := r.asksCanStop && !r.succeeds
	if mustNotStop || !r.status.Quorum {
		p.EndWithGap()
	}
}

func (r report) WriteJSON(w io.Writer) error { return r.extras.StatusJSON(w, r.status, time.Now()) }

func (r report) WriteText(w io.Writer) error {
	page := render.StatusPage{Defects: r.withDefects, Backup: r.extras.Backup}
	return errors.Join(page.Write(w, r.status, time.Now()), render.RolloutText(w, r.extras.Rollout, r.status),
		r.extras.WriteRotation(w), render.ElectionsText(w, r.extras.Elections))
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
