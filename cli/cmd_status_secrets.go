package cli

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// querySecrets asks the members which secrets they trust and which one they sign with. If this host has no
// secret, it sends no requests.
func (cmd *statusCmd) querySecrets(ctx context.Context, h *host.Host, status joiner.Status) (found render.Secrets) {
	if h.Settings.CAs == nil {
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
	if cmd.hostConfig == nil {
		at.Flags = " --secret-file=" + format.ShellWord(cmd.options.Fleet.SecretFile)
	} else if s.Policy.Unit != "" {
		at.Unit = format.ShellWord(s.Policy.Unit)
	}
	for _, file := range s.OwnCAFiles {
		at.CAFiles = append(at.CAFiles, format.ShellWord(file))
	}
	found.Advice = found.Progress.Advise(at)
	return found
}

// withSecrets returns a format that prints the state of the secrets along with the status.
func (cmd *statusCmd) withSecrets(show statusFormat, secrets render.Secrets) statusFormat {
	if cmd.common.format == "json" {
		return secrets.StatusJSON
	}
	return func(w io.Writer, s joiner.Status, now time.Time) error {
		return errors.Join(show(w, s, now), render.RolloutText(w, secrets.Rollout, s), secrets.WriteText(w))
	}
}
