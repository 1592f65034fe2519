package adopt

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// A package starts etcd on localhost, or a host gets another address, and the operator enters the new one. etcd ignores
// that peer URL once it has data, so the member list keeps the old one, and no other host can join. adopt updates the list. That is safe
// for the only member, because nobody connects to its peer URL.

const peerURLsFlag = "initial-advertise-peer-urls"

// correctedPeerURLs returns the configured peer URLs if they should replace those of the only member, and otherwise nil.
func correctedPeerURLs(c joiner.Cluster, configured string) []string {
	urls, err := joiner.PeerURLs(settings.SplitList(configured))
	if err != nil || len(c.Members) != 1 || slices.ContainsFunc(urls, joiner.Loopback) {
		return nil
	}

	here, _ := address.ThisMachine() // without addresses, none has moved
	if c.IsAloneAtLocalhost() || hasMoved(here, c.Members[0].PeerURLs, urls) {
		return urls
	}
	return nil
}

// hasMoved reports whether a machine has an address of the configured URLs, and provably none of the listed ones.
func hasMoved(here address.Machine, listed, configured []string) bool {
	addressOf := func(raw string) (ip netip.Addr) {
		if u, err := url.Parse(raw); err == nil {
			ip, _ = netip.ParseAddr(u.Hostname()) // a name gives the zero value
		}
		return ip
	}
	isHere := func(raw string) bool { return addressOf(raw).IsValid() && here.Has(addressOf(raw)) }
	mayBeHere := func(raw string) bool { return !addressOf(raw).IsValid() || isHere(raw) }
	return slices.ContainsFunc(configured, isHere) && !slices.ContainsFunc(listed, mayBeHere)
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
		return exit.NotNow(fmt.Errorf("the member is still listed at its former peer URL: %w", err)).
			WithHintf("run this command again")
	}

	return nil
}

// correctionText describes the update of the peer URLs, or returns "" if there is none.
func (r Report) correctionText() string {
	if len(r.NewPeerURLs) == 0 {
		return ""
	}

	return fmt.Sprintf("%s the member's peer URL to %s, as in etcd's settings, so that other hosts can join.",
		r.verb("Changed", "Would change"), strings.Join(r.NewPeerURLs, ","))
}
