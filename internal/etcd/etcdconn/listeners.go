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

// listenersOn returns the addresses at which a TCP port of this host is open, IPv4 first. It leaves
// out loopback addresses, each of which may belong to another member. Without /proc it returns none.
func listenersOn(port uint16) (found []netip.AddrPort) {
	for _, path := range []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"} { // ProcSubset=pid hides /proc/net
		if table, err := os.Open(path); err == nil {
			found = append(found, readListeners(table)...)
			table.Close()
		}
	}
	found = slices.DeleteFunc(found, func(at netip.AddrPort) bool { return at.Port() != port || at.Addr().IsLoopback() })
	slices.SortFunc(found, netip.AddrPort.Compare)
	return found
}

// readListeners reads the kernel's table of sockets up to the first connection. The listeners come
// first, and a busy host has very many connections.
func readListeners(table io.Reader) (all []netip.AddrPort) {
	const listening = "0A"
	lines := bufio.NewScanner(table)
	lines.Scan() // the headings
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

// parseSocket reads ADDRESS:PORT in hex. The kernel prints an address as numbers of four bytes each,
// in the byte order of the machine.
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
