package host

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkForCopy handles a suspicious observation: no etcd was running on this host's data before the probe, and yet the
// member to which the data belongs has answered. It records whether that answer came from another machine. If so,
// joiner.CopiedData concludes that the data is a copy.
//
// If etcd started during the probe, the whole observation is outdated. The start may have changed the data, as it does
// in a recovery, and the probe did not send the password to this host's member.
func (h *Host) checkForCopy(ctx context.Context, o *joiner.Observation) (outdated bool) {
	at := o.AnswersWithoutData(h.Settings.Policy)
	if at == "" {
		return false
	}
	if again, err := h.ReadDisk(); err == nil && again.Running {
		return true
	}
	o.Disk.MemberRemote = onAnotherMachine(ctx, at)
	return false
}

// onAnotherMachine reports whether this machine has none of the addresses of a URL. It returns false if that is unknown.
func onAnotherMachine(ctx context.Context, rawURL string) bool {
	u, err := url.Parse(rawURL)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	if err != nil {
		return false
	}
	machine, err := address.ThisMachine()
	return err == nil && !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Unmap().IsLoopback() || machine.Has(a.Unmap()) })
}
