package trial

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
)

// fault returns why etcd could not listen even after the member's process has exited, or "".
func (l listener) fault(member uint32) string {
	err := tryBind(l.Address)
	switch {
	case errors.Is(err, syscall.EAFNOSUPPORT) && !l.Address.Addr().IsUnspecified(): // for all addresses, either family will do
		return "the kernel or RestrictAddressFamilies= denies that kind of address"
	case errors.Is(err, syscall.EADDRINUSE) && isTaken(l.Address, listeningSockets(member)):
		return fmt.Sprintf("another program listens there: to see which, run ss -ltnp sport = :%d", l.Address.Port())
	}
	return ""
}

// tryBind does not listen. With SO_REUSEADDR, it therefore cannot be in the way of an etcd that starts at the same time.
func tryBind(address netip.AddrPort) error {
	family := syscall.AF_INET6
	var at syscall.Sockaddr = &syscall.SockaddrInet6{Addr: address.Addr().As16(), Port: int(address.Port())}
	if address.Addr().Is4() {
		family = syscall.AF_INET
		at = &syscall.SockaddrInet4{Addr: address.Addr().As4(), Port: int(address.Port())}
	}

	fd, err := syscall.Socket(family, syscall.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)

	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return err
	}

	return syscall.Bind(fd, at)
}

// sockets are the addresses at which the member and other programs listen.
type sockets struct{ member, others []netip.AddrPort }

// isTaken reports whether an address that is in use stays so when the member stops. If the member's sockets are not
// known, any socket may be one of them.
func isTaken(address netip.AddrPort, s sockets) bool {
	if len(s.member) == 0 || slices.Contains(s.member, address) {
		return false
	}
	return slices.ContainsFunc(s.others, func(other netip.AddrPort) bool {
		overlaps := other.Addr() == address.Addr() || other.Addr().IsUnspecified() || address.Addr().IsUnspecified()
		return overlaps && other.Port() == address.Port()
	})
}

func listeningSockets(member uint32) (s sockets) {
	open := openFilesOfUnit(member)
	for _, l := range proc.Listeners() {
		if open[l.File] {
			s.member = append(s.member, l.Local)
		} else {
			s.others = append(s.others, l.Local)
		}
	}
	return s
}

// openFilesOfUnit returns what all processes in the control group of pid have open, because etcd may be the child of a shell.
func openFilesOfUnit(pid uint32) map[string]bool {
	groups := proc.Of("", int(pid)).Cgroups()
	if groups == nil {
		return nil
	}

	open := map[string]bool{}
	for _, p := range proc.All("") {
		if slices.EqualFunc(p.Cgroups(), groups, func(a, b procfs.Cgroup) bool { return a.Path == b.Path }) {
			for _, file := range p.OpenFiles() {
				open[file] = true
			}
		}
	}
	return open
}
