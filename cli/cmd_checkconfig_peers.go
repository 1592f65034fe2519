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

// peerFindings presents etcd's peer certificate to the running members, and reports the members that
// reject it. If etcd has no certificate, no member is contacted. It is not a problem if no cluster
// answers, because the cluster may not have been bootstrapped yet.
func peerFindings(ctx context.Context, s settings.Settings) (all []conffile.Finding) {
	if s.Dialer == nil {
		return nil
	}
	if hasCertificate := s.Dialer.Cert != "" || s.Dialer.AutoTLS; !hasCertificate {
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
