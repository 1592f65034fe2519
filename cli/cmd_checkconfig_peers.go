package cli

import (
	"context"
	"io"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

// peerCheckTimeout bounds the only part of check-config that uses the network.
const peerCheckTimeout = 10 * time.Second

// peerFindings shows etcd's peer certificate to the members that run. Without a certificate it
// sends nothing, and without a cluster it finds nothing: that may be yet to be founded.
func peerFindings(ctx context.Context, s settings.Settings) (all []conffile.Finding) {
	if s.Dialer == nil || s.Dialer.Cert == "" && !s.Dialer.AutoTLS {
		return nil
	}
	s.SkipsDeniedData = true
	quiet := logrus.New()
	quiet.SetOutput(io.Discard)
	h, err := host.New(s, logging.NewReporter(quiet))
	if err != nil {
		return nil // checkSettings has reported it
	}
	defer h.Close()
	ctx, cancel := context.WithTimeout(ctx, peerCheckTimeout)
	defer cancel()
	failed, tolerated := h.CheckPeers(ctx)
	for _, a := range failed {
		all = append(all, conffile.Finding{Place: a.Certificate, Text: a.String(), Warning: !a.Rejects || a.Dated || tolerated})
	}
	return all
}
