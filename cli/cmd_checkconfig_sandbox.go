package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/backup"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/internal/target"
)

// sandboxFindings returns the paths that a unit of elastic-etcd cannot use.
func sandboxFindings(ctx context.Context, conf *hostconf.Config, m target.Manager, s settings.Settings) []hostconf.Finding {
	p := hostconf.Paths{
		Reads:    []string{s.Policy.DataDir, s.Policy.WALDir, s.Client.CA, s.Client.Cert, s.Client.Key, s.Peer.CA, s.Peer.Cert, s.Peer.Key},
		Defaults: map[string]string{"snapshot-dir": backup.DefaultDir, "history-dir": s.HistoryDir, "data-dir": s.Policy.DataDir, "wal-dir": s.Policy.WALDir},
	}
	for _, flag := range []string{"secret-file", "password-file", "discovery-password-file", "discovery-cacert", "discovery-cert", "discovery-key", "discovery-command"} {
		p.Reads = append(p.Reads, conf.Variables().Get(environ.OfFlag(flag)))
	}
	if s.Certs != nil {
		p.Defaults["tls-dir"] = string(s.Certs.Dir)
	}
	return conf.CheckSandboxes(ctx, m, p)
}
