package etcdconn

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// listenersOn returns the addresses at which this host listens on a TCP port, IPv4 first. It omits loopback
// addresses, because several members may run on one machine, at 127.0.0.1, 127.0.0.2 and so on. It returns
// nothing if /proc is not available.
func listenersOn(port uint16) []netip.AddrPort {
	found := slices.DeleteFunc(allListeners(), func(at netip.AddrPort) bool { return at.Port() != port || at.Addr().IsLoopback() })
	slices.SortFunc(found, netip.AddrPort.Compare)
	return found
}

// IsListening reports whether a program on this host listens at a TCP address, or at all addresses with that port.
func IsListening(address netip.AddrPort) bool {
	return slices.ContainsFunc(allListeners(), func(at netip.AddrPort) bool {
		return at == address || (at.Port() == address.Port() && at.Addr().IsUnspecified())
	})
}

func allListeners() (found []netip.AddrPort) {
	for _, path := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} { // ProcSubset=pid hides /proc/net
		if table, err := os.Open(path); err == nil {
			found = append(found, readListeners(table)...)
			table.Close()
		}
	}
	return found
}

// readListeners reads the listening sockets from the kernel's table. It stops at the first connection, because the
// listeners come first, and a busy host has a very large number of connections.
func readListeners(table io.Reader) (all []netip.AddrPort) {
	const listening = "0A"
	lines := bufio.NewScanner(table)
	lines.Scan() // skip the header line
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 || fields[3] != listening {
			break
		}
		if at, ok := parseSocket(fields[1]); ok {
			all = append(all, at)
		}
	}

	return all
}

// parseSocket parses a hexadecimal ADDRESS:PORT. The kernel prints an address as a sequence of 32-bit numbers in
// the byte order of the machine.
func parseSocket(text string) (at netip.AddrPort, ok bool) {
	hexAddr, hexPort, _ := strings.Cut(text, ":")
	words, badAddr := hex.DecodeString(hexAddr)
	port, badPort := strconv.ParseUint(hexPort, 16, 16)
	var raw []byte
	for ; len(words) >= 4; words = words[4:] {
		raw = binary.NativeEndian.AppendUint32(raw, binary.BigEndian.Uint32(words))
	}
	addr, ok := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port)), ok && badAddr == nil && badPort == nil
}

// HasNoInbound reports whether this host listens on one of the TCP ports, but no other host is connected to any
// of them. It returns false if /proc is not available.
func HasNoInbound(ports []int) bool {
	var states []string
	for _, path := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} {
		if table, err := os.Open(path); err == nil {
			states = append(states, socketStates(table, ports)...)
			table.Close()
		}
	}
	const established, listening = "01", "0A"
	return slices.Contains(states, listening) && !slices.Contains(states, established)
}

// socketStates returns the states of the sockets on the given local ports, from the kernel's table. It omits this
// host's connections to itself.
func socketStates(table io.Reader, ports []int) (states []string) {
	for lines := bufio.NewScanner(table); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) < 4 {
			continue
		}
		local, ok := parseSocket(fields[1])
		remote, _ := parseSocket(fields[2])
		isOwn := remote.Port() != 0 && remote.Addr() == local.Addr()
		if ok && !isOwn && slices.Contains(ports, int(local.Port())) {
			states = append(states, fields[3])
		}
	}

	return states
}
