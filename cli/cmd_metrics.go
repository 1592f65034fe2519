package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/doctor"
	"github.com/sttts/elastic-etcd/internal/command/maintain"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// The files in --metrics-dir. apply and metrics each write their own file, so that neither command
// republishes values that the other observed long ago.
const (
	decisionMetricsFile = "elastic-etcd-decision.prom"
	statusMetricsFile   = "elastic-etcd-status.prom"
)

type metricsCmd struct {
	*app
	dir string
}

func metricsCommand(a *app) *cli.Command {
	cmd := &metricsCmd{app: a}
	return a.command(&cli.Command{
		Name:      "metrics",
		Usage:     "print Prometheus metrics for this host and its cluster",
		UsageText: "elastic-etcd metrics [--metrics-dir DIRECTORY] [--unit UNIT] " + help.GlobalOptions,
		Description: `Queries the cluster once, as status does, and adds the incidents and risks that doctor finds.
With --metrics-dir it writes the metrics to ` + statusMetricsFile + ` in that directory, for
node_exporter's textfile collector. Enable elastic-etcd-metrics.timer to run it once a minute.

If ELASTIC_ETCD_METRICS_DIR is set in the host's configuration, apply also writes its last
decision to ` + decisionMetricsFile + ` in that directory.

EXAMPLE:
   elastic-etcd metrics --metrics-dir=/var/lib/prometheus/node-exporter

EXIT STATUS: 0 even if the cluster has no quorum or does not respond. The metrics report that.`,
		Flags: []cli.Flag{
			a.metricsDirFlag(&cmd.dir),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withReadableConfig(withoutArguments(cmd.run)),
	})
}

func (a *app) metricsDirFlag(to *string) cli.Flag {
	return &cli.StringFlag{Name: "metrics-dir", Destination: to, Usage: "write metrics to this `directory` (node_exporter's --collector.textfile.directory)", Sources: a.variable("metrics-dir")}
}

func (cmd *metricsCmd) run(ctx context.Context, _ *cli.Command) error {
	h, t, disconnect, err := cmd.connect(ctx, cmd.asObserver(false))
	if err != nil {
		return err
	}
	defer disconnect()
	needs, comparisons := rightsForMetrics(cmd.options, h.Settings, cmd.env, cmd.dir), statedir.ComparisonsOf(h.Settings.HistoryDir)
	needs.Reads = sandbox.Distinct(append(needs.Reads, string(comparisons), statedir.SamplesDir(h.Settings.HistoryDir), "/sys")...) // a health sample reads etcd's cgroup and disk
	if err := cmd.confineHost(h, needs); err != nil {
		return err
	}
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if denial, denied := joiner.ShutOut(h.Settings.Policy, o); denied {
		h.Reporter.Log.Warnf("the cluster's metrics are omitted: %v", host.DeniedExit(denial))
	}
	code := exit.Code(host.StatusExit(h.Settings.Policy, o, s, host.ExitIfFragile))
	facts := factsForMetrics(ctx, h, t, o)
	all := render.StatusMetrics(facts.Present.Status, code, facts.Now)
	if facts.Present.HasSecret {
		all = append(all, render.AuthMetrics(facts.Present.Status.Auth, h.Settings.DeclinesAuth)...)
	}
	cluster := cmp.Or(o.Disk.ClusterID, s.Cluster.ID)
	if cluster != 0 {
		report := doctor.New(facts)
		all = append(all, render.IncidentMetrics(cluster, incidentsOf(report), report.History.Last, report.Now)...)
		all = append(all, render.OutageMetrics(cluster, outagesOf(report), report.History.Last, report.Now)...)
		all = append(all, render.RiskMetrics(cluster, risksOf(report))...)
	}
	last := maintain.KnownComparison(ctx, h, o)
	text, err := render.MetricsText(append(all, render.HashMetrics(cluster, last.Compared, last.Suspects())...))
	if err != nil {
		return exit.Unexpected(err)
	}
	if cmd.dir != "" {
		return writeMetrics(cmd.dir, statusMetricsFile, text)
	}
	return cmd.deliver("the metrics", text)
}

// factsTimeout gives a slow cluster more time than doctor does, but is well within the timeout of the
// metrics unit.
const factsTimeout = 15 * time.Second

// factsForMetrics gathers the facts that doctor needs, reusing the observation o.
func factsForMetrics(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) doctor.Facts {
	ctx, cancel := context.WithTimeout(ctx, factsTimeout)
	defer cancel()
	present := risk.Gather(ctx, h, t, o)
	past := h.ReadHistory(ctx, o)
	now := time.Now()
	return doctor.Facts{Since: now.Add(-24 * time.Hour), Now: now, Disk: o.Disk, Past: past, Present: present}
}

func incidentsOf(r doctor.Report) (all []incident.Incident) {
	for _, entry := range r.Incidents {
		all = append(all, entry.Incident)
	}
	return all
}

func outagesOf(r doctor.Report) (all []incident.Outage) {
	for _, o := range r.Outages {
		all = append(all, o.Outage)
	}
	return all
}

func risksOf(r doctor.Report) (all []render.Risk) {
	for _, found := range r.Risks {
		all = append(all, render.Risk{Code: string(found.Code), Urgency: string(found.Urgency)})
	}
	return all
}

// writeMetrics replaces a file atomically, so that node_exporter never reads a partial file.
func writeMetrics(dir, name string, text []byte) error {
	if _, err := atomicfile.Write(filepath.Join(dir, name), text, 0o644); err != nil {
		return exit.WriteFailed(fmt.Errorf("metrics: %w", err))
	}
	return nil
}
