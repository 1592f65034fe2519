package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// noProxyLines returns the lines to add to the output so that etcd bypasses the proxy that is set in
// this process's environment. If the output format cannot set a variable, it logs a warning instead.
func (cmd *printCmd) noProxyLines(ctx context.Context, h *host.Host, out output, c joiner.EtcdConfig) []byte {
	f := h.Settings.ProxyFacts(h.Last, c)
	f.Vars = proxyenv.Read(cmd.env.Get)
	f.Shared = out.format == unitfile.DropIn // the unit may need the proxy to pull an image
	f.Verdict = f.Probe(ctx)
	value := f.NoProxy()
	if value == "" {
		return nil
	}
	lines, err := unitfile.RenderNoProxy(out.format, value, out.options)
	if err != nil {
		effect := "would connect to future members through the proxy that is set in this environment"
		if proxied := f.Vars.Proxied(slices.Concat(f.Gateway, f.Peers)); len(proxied) > 0 {
			effect = fmt.Sprintf("would connect to %s through %s", proxied[0], f.Vars.Describe(proxied[0]))
		}
		h.Reporter.Log.Warnf("etcd %s, and %v. Unless the proxy is meant for etcd (--peer-proxy=yes), run this before etcd: export NO_PROXY=%s", effect, err, format.ShellWord(value))
	}
	return lines
}
