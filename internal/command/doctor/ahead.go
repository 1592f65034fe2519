package doctor

import (
	"context"
	"io"
	"os"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

// lookAhead makes an observation of its own, with the settings of the next start. Only root can read those, and they are
// known only for a unit that the host's configuration controls.
func (c Command) lookAhead(ctx context.Context, h *host.Host, t *etcdunit.Target) host.Outlook {
	knowsNextStart := c.Host.IsRoot && c.Host.IsConfigured && t.Manager != nil && t.Unit.Wired
	if !knowsNextStart || !t.Unit.Up {
		return host.Outlook{}
	}

	outlook := predict(ctx, h, t)
	if ctx.Err() != nil { // a check that was cut short proves nothing
		return host.Outlook{}
	}
	return outlook
}

func predict(ctx context.Context, h *host.Host, t *etcdunit.Target) host.Outlook {
	s, err := h.NextStart(ctx, t)
	if err != nil {
		return host.Outlook{Start: err}
	}

	s.WaitsForAllAddresses = true
	if isLauncher(s.Etcd) { // it could fail in doctor's sandbox, although it works at a start
		s.Etcd = etcdbin.Source{Given: true}
		s.Policy.AnyVersion = true
	}

	quiet := logrus.New()
	quiet.SetOutput(io.Discard)
	next, err := h.With(s, logging.NewReporter(quiet))
	if err != nil {
		return host.Outlook{Start: err}
	}
	defer next.Close()

	if err := restart.PredictStart(ctx, next, t); err != nil {
		return host.Outlook{Start: err} // the other operations would only repeat it
	}

	return next.LookAhead(ctx)
}

// isLauncher reports whether the version comes from an existing program that is not etcd itself.
func isLauncher(etcd etcdbin.Source) bool {
	program := etcdbin.Program{Source: etcd}
	_, err := os.Stat(etcd.Binary)
	return err == nil && !program.WorksInSandbox()
}
