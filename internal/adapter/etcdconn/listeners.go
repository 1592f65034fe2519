package etcdconn

import (
	"net/netip"
	"slices"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
)

// listenersOn returns the addresses at which this host listens on a TCP port, IPv4 first. It omits loopback
// addresses, because several members may run on one machine, at 127.0.0.1, 127.0.0.2 and so on. It returns
// nothing if /proc is not available.
func listenersOn(port uint16) (found []netip.AddrPort) {
	for _, s := range proc.Listeners() {
		if s.Local.Port() == port && !s.Local.Addr().IsLoopback() {
			found = append(found, s.Local)
		}
	}
	slices.SortFunc(found, netip.AddrPort.Compare)
	return found
}

// IsListening reports whether a program on this host listens at a TCP address, or at all addresses with that port.
func IsListening(address netip.AddrPort) bool {
	return slices.ContainsFunc(proc.Listeners(), func(s proc.Socket) bool {
		return s.Local == address || (s.Local.Port() == address.Port() && s.Local.Addr().IsUnspecified())
	})
}

// HasNoInbound reports whether this host listens on one of the TCP ports, but no other host is connected to any
// of them. It returns false if /proc is not available.
func HasNoInbound(ports []int) bool {
	sockets, _ := proc.Sockets(func(s proc.Socket) bool {
		isFromThisHost := s.Remote.Port() != 0 && s.Remote.Addr() == s.Local.Addr()
		return !isFromThisHost && slices.Contains(ports, int(s.Local.Port()))
	})
	has := func(state proc.State) bool {
		return slices.ContainsFunc(sockets, func(s proc.Socket) bool { return s.State == state })
	}
	return has(proc.Listening) && !has(proc.Established)
}
