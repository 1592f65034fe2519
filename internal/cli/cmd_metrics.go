package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/command/doctor"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const (
	statusMetricsFile = statedir.StatusMetrics
	metricsService    = "elastic-etcd-metrics.service"
)

type metricsCmd struct {
	*app
	dir string
}

func metricsCommand(a *app) *cli.Command {
	cmd := &metricsCmd{app: a}
	return &cli.Command{
		Name:      "metrics",
		Usage:     "print Prometheus metrics for this host and its cluster",
		UsageText: "elastic-etcd metrics [--metrics-dir DIRECTORY] [--unit UNIT] " + help.GlobalOptions,
		Description: `Queries the cluster once, as status does, and adds the incidents and risks that doctor finds.
With --metrics-dir it writes the metrics to ` + statusMetricsFile + ` in that directory, for
node_exporter's textfile collector. Enable elastic-etcd-metrics.timer to run it once a minute.

If ELASTIC_ETCD_METRICS_DIR is set in the host's configuration, apply also writes its last
decision to ` + apply.MetricsFile + ` in that directory.

EXAMPLE:
   elastic-etcd metrics --metrics-dir=/var/lib/prometheus/node-exporter

EXIT STATUS: 0 even if the cluster has no quorum or does not respond. The metrics report that.`,
		Flags:  []cli.Flag{a.flags.metricsDir(&cmd.dir), a.flags.unit(), a.flags.config()},
		Action: a.loader.withReadableConfig(withoutArguments(cmd.run)),
	}
}

func (b flagBuilder) metricsDir(to *string) cli.Flag {
	return b.string(to, "metrics-dir", "", "write metrics to this `directory` (node_exporter's --collector.textfile.directory)")
}

func (cmd *metricsCmd) run(ctx context.Context, _ *cli.Command) error {
	if generator.OwnUnit() == metricsService {
		if err := statedir.RecordMetricsDir(cmd.in.hostRoot, cmd.dir); err != nil {
			cmd.term.log.Warn(err)
		}
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asObserver(false).with(fromElsewhere))
	if err != nil {
		return err
	}
	defer disconnect()

	if cmd.dir != "" {
		// Landlock can allow reading only in a directory that exists. If this fails, writing the file reports why.
		_ = atomicfile.MakeDirs(cmd.dir)
	}

	needs := rightsForMetrics(cmd.in.options, h.Settings(), cmd.in.env, cmd.dir)
	historyDir := h.Settings().HistoryDir
	needs.Reads = append(needs.Reads, statedir.VerdictsDir(historyDir), statedir.SamplesDir(historyDir))
	needs.Reads = append(needs.Reads, statedir.FrequentDir(historyDir), h.Settings().Backup.Directory())
	needs.Reads = sandbox.Distinct(append(needs.Reads, "/sys")...) // a health sample reads etcd's cgroup and disk
	certs := host.ReadCertificates(h.Settings(), h.Options().Root)
	if err := cmd.sandbox.confineHost(h, needs); err != nil {
		return err
	}

	all, err := doctor.Metrics(ctx, h, t, certs)
	if err != nil {
		return err
	}

	if cmd.dir != "" {
		return render.WriteMetricsFile(cmd.dir, statusMetricsFile, all)
	}

	text, err := render.MetricsText(all)
	if err != nil {
		return exit.Unexpected(err)
	}

	return cmd.term.Deliver("the metrics", output.Verbatim(text))
}
