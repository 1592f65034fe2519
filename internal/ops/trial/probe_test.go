package trial

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"testing"
)

func TestAccessToWrittenPaths(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/file", nil, 0o600))
	must(t, os.Symlink("missing/log", dir+"/dangling"))

	for name, c := range map[string]struct {
		path string
		kind pathKind
		want error
	}{
		"a new log":                      {"/new", logFile, nil},
		"an old log":                     {"/file", logFile, nil},
		"a link to a missing directory":  {"/dangling", logFile, syscall.ENOENT},
		"a directory as the log":         {"", logFile, syscall.EISDIR},
		"a socket in place of a link":    {"/dangling", unixSocket, nil},
		"a socket below a file":          {"/file/socket", unixSocket, syscall.ENOTDIR},
		"a full directory as the socket": {"", unixSocket, syscall.ENOTEMPTY},
		"no data yet":                    {"/missing/member", storage, nil},
	} {
		if got := (writtenPath{Path: dir + c.path, Kind: c.kind}).access(); !errors.Is(got, c.want) {
			t.Errorf("error for %s = %v, want %v", name, got, c.want)
		}
	}

	if entries, _ := os.ReadDir(dir); len(entries) != 2 {
		t.Errorf("files afterwards = %v, want the same two", entries)
	}
}

func TestOnlyAnotherProgramTakesAPort(t *testing.T) {
	at := netip.MustParseAddrPort
	s := sockets{member: []netip.AddrPort{at("192.0.2.1:1"), at("192.0.2.1:2")}, others: []netip.AddrPort{at("127.0.0.1:1"), at("[::]:3")}}

	for address, want := range map[string]bool{"192.0.2.1:1": false, "0.0.0.0:2": false, "127.0.0.1:1": true, "0.0.0.0:1": true, "192.0.2.1:3": true} {
		if got := isTaken(at(address), s); got != want {
			t.Errorf("%s is taken = %t, want %t", address, got, want)
		}
	}
	if isTaken(at("127.0.0.1:1"), sockets{others: s.others}) {
		t.Error("a port is taken although the member's sockets are unknown")
	}
}

func TestSocketsOfTheMember(t *testing.T) {
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		t.Skip("needs /proc")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()

	got := listeningSockets(uint32(os.Getpid())).member

	if !slices.Contains(got, netip.MustParseAddrPort(l.Addr().String())) {
		t.Errorf("sockets = %v, want them to include %s", got, l.Addr())
	}
}
