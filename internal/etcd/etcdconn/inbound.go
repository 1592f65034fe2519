package etcdconn

import (
	"bufio"
	"io"
	"os"
	"slices"
	"strings"
)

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
