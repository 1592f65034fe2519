package adopt

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// A package starts etcd on localhost, and the operator enters the host's address afterwards. etcd ignores that peer URL
// once it has data, so the member list keeps localhost, and no other host can join. adopt updates the list. That is safe
// for the only member, because nobody connects to its peer URL.

const peerURLsFlag = "initial-advertise-peer-urls"

// correctedPeerURLs returns the configured peer URLs if they should replace those of the only member, and otherwise nil.
func correctedPeerURLs(c joiner.Cluster, configured string) []string {
	urls, err := joiner.PeerURLs(settings.SplitList(configured))
	if err != nil || !c.IsAloneAtLocalhost() || slices.ContainsFunc(urls, joiner.Loopback) {
		return nil
	}
	return urls
}

// correctionOfAdopted is correctedPeerURLs for a host that has a configuration, which may itself name localhost.
func (c Command) correctionOfAdopted(ctx context.Context, t *etcdunit.Target, conf *conffile.Config) []string {
	h, status, err := c.observe(ctx, conf)
	if err != nil {
		return nil // the check of the configuration reports it
	}
	defer h.Close()

	return correctedPeerURLs(status.Cluster, t.NextWith(conf).Etcd.Get(peerURLsFlag))
}

// updatePeerURLs does nothing if there are no URLs.
func (c Command) updatePeerURLs(ctx context.Context, conf *conffile.Config, urls []string) error {
	if len(urls) == 0 {
		return nil
	}

	h, status, err := c.observe(ctx, conf)
	if err != nil {
		return err
	}
	defer h.Close()

	if err := h.UpdateOnlyMember(ctx, status, urls); err != nil {
		return exit.NotNow(fmt.Errorf("the member is still listed at localhost: %w", err)).
			WithHintf("run this command again")
	}

	return nil
}

// correctionText describes the update of the peer URLs, or returns "" if there is none.
func (r Report) correctionText() string {
	if len(r.NewPeerURLs) == 0 {
		return ""
	}

	verb := "Changed"
	if r.State == Proposed {
		verb = "Would change"
	}
	return fmt.Sprintf("%s the member's peer URL from localhost to %s, as in etcd's settings, so that other hosts can join.\n",
		verb, strings.Join(r.NewPeerURLs, ","))
}
