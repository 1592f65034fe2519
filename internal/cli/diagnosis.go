package cli

import (
	"context"
	"os"

	"github.com/sttts/elastic-etcd/internal/command/remoterestore"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// readHost reads what a diagnosis needs of this host, before the sandbox hides it.
func (a *app) readHost(ctx context.Context, h *host.Host, t *etcdunit.Target) diagnosis.Host {
	own := diagnosis.Host{
		Own: a.ownHost(h), Unadopted: a.unadopted, Proxy: risk.ReadProxy(h.Settings(), t), Explain: remoterestore.ExplainRestore,
		PeerFaults:     risk.ReadPeerFaults(h.Settings()),
		KnowsNextStart: a.loader.hostConfig != nil && os.Geteuid() == 0, // only root can read the record of the last start
	}

	if own.KnowsNextStart {
		own.RestartReasons = restart.Reasons(ctx, h, t, joiner.Observation{})
		own.Mistakes = a.mistakes(ctx, t)
		if t.Manager != nil {
			state, _ := t.Manager.State(ctx, t.Name) // without it, there is no error
			own.LastError = firstaid.LastError(ctx, t, state)
		}
	}
	return own
}

// mistakes checks the configuration if the last start of etcd has failed.
func (a *app) mistakes(ctx context.Context, t *etcdunit.Target) (all []risk.Mistake) {
	if t.Manager == nil {
		return nil
	}

	state, err := t.Manager.State(ctx, t.Name)
	hasFailed := state.Active == "failed" || state.Active == "activating" // systemd repeats a failed start
	if err != nil || !hasFailed {
		return nil
	}

	if err := confload.CheckHook(a.loader.hostConfig); err != nil {
		return []risk.Mistake{{Place: "the line that runs elastic-etcd", Text: advice.Text(err.Error())}}
	}
	for _, f := range configChecker().WrongLines(ctx, a.loader.hostConfig) {
		all = append(all, risk.Mistake{Place: f.Place, Text: f.Advice()})
	}
	return all
}
