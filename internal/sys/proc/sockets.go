package proc

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// State is the state of a TCP socket, as the kernel prints it.
type State string

// The states that callers distinguish.
const (
	Established State = "01"
	Listening   State = "0A"
)

// Socket is a line of the kernel's tables of TCP sockets, see proc_net(5). An IPv4 address is never mapped to IPv6.
type Socket struct {
	Local, Remote netip.AddrPort
	State         State
	UID           uint64
	File          string // as in Process.OpenFiles
}

// Listeners returns the listening sockets of this network namespace, or nothing if /proc is not available. It stops at
// the first connection of each table, because the listeners come first, and a busy host has a very large number of
// connections. Package procfs can only read a whole table.
func Listeners() (found []Socket) {
	for _, table := range tables {
		_ = scan(table, func(s Socket) bool {
			if s.State == Listening {
				found = append(found, s)
			}
			return s.State == Listening
		})
	}
	return found
}

// Sockets returns the sockets of this network namespace that match.
func Sockets(matches func(Socket) bool) (found []Socket, err error) {
	for _, table := range tables {
		err := scan(table, func(s Socket) bool {
			if matches(s) {
				found = append(found, s)
			}
			return true
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel without IPv6 has no table for it
			return nil, err
		}
	}
	return found, nil
}

// tables are below /proc/self, because ProcSubset=pid hides /proc/net.
var tables = []string{"/proc/self/net/tcp", "/proc/self/net/tcp6"}

// scan calls visit for each socket of a table, until it returns false.
func scan(table string, visit func(Socket) bool) error {
	f, err := os.Open(table)
	if err != nil {
		return err
	}
	defer f.Close()

	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if s, ok := parseSocket(lines.Text()); ok && !visit(s) {
			break
		}
	}
	return lines.Err()
}

// parseSocket returns false for the header line.
func parseSocket(line string) (s Socket, ok bool) {
	const local, remote, state, uid, inode = 1, 2, 3, 7, 9
	fields := strings.Fields(line)
	if len(fields) <= inode {
		return s, false
	}

	user, err := strconv.ParseUint(fields[uid], 10, 32)
	s = Socket{
		Local: parseAddress(fields[local]), Remote: parseAddress(fields[remote]),
		State: State(fields[state]), UID: user, File: "socket:[" + fields[inode] + "]",
	}
	return s, err == nil && s.Local.IsValid()
}

// parseAddress parses a text such as 0100007F:094B. The kernel prints an IP address as a sequence of 32-bit numbers in
// the byte order of the machine.
func parseAddress(text string) netip.AddrPort {
	hexAddr, hexPort, _ := strings.Cut(text, ":")
	raw, badAddr := hex.DecodeString(hexAddr)
	port, badPort := strconv.ParseUint(hexPort, 16, 16)
	if badAddr != nil || badPort != nil || len(raw)%4 != 0 {
		return netip.AddrPort{}
	}

	for word := range slices.Chunk(raw, 4) {
		binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
	}
	addr, _ := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port))
}
