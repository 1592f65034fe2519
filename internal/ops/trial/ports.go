package trial

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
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

// listeningSockets reads the kernel's tables of TCP sockets: see proc_net(5).
func listeningSockets(member uint32) (s sockets) {
	const addressField, stateField, inodeField, listening = 1, 3, 9, "0A"
	v4, _ := os.ReadFile("/proc/net/tcp") // without a table, there is no evidence
	v6, _ := os.ReadFile("/proc/net/tcp6")
	open := openFilesOfUnit(member)

	for line := range strings.Lines(string(v4) + string(v6)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) <= inodeField || fields[stateField] != listening:
		case open["socket:["+fields[inodeField]+"]"]:
			s.member = append(s.member, parseSocketAddress(fields[addressField]))
		default:
			s.others = append(s.others, parseSocketAddress(fields[addressField]))
		}
	}

	return s
}

// parseSocketAddress parses a text such as 0100007F:094B, in which the IP address consists of native 32-bit words.
func parseSocketAddress(text string) netip.AddrPort {
	var raw []byte
	var port uint16
	if _, err := fmt.Sscanf(text, "%x:%x", &raw, &port); err != nil {
		return netip.AddrPort{}
	}
	for word := range slices.Chunk(raw, 4) {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	ip, _ := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(ip.Unmap(), port)
}

// openFilesOfUnit returns what all processes in the control group of pid have open, because etcd may be the child of a shell.
func openFilesOfUnit(pid uint32) map[string]bool {
	group, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return nil
	}

	open := map[string]bool{}
	processes, _ := filepath.Glob("/proc/[0-9]*") // the patterns are well-formed
	for _, process := range processes {
		if its, _ := os.ReadFile(process + "/cgroup"); !bytes.Equal(its, group) {
			continue
		}
		descriptors, _ := filepath.Glob(process + "/fd/*")
		for _, descriptor := range descriptors {
			if target, err := os.Readlink(descriptor); err == nil {
				open[target] = true
			}
		}
	}

	return open
}
