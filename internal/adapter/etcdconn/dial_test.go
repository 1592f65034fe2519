package etcdconn

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func listen(t *testing.T, address string) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("cannot listen at %s: %v", address, err)
	}
	t.Cleanup(func() { l.Close() })
	return netip.MustParseAddrPort(l.Addr().String())
}

// resolvingTo returns a dialer whose DNS server has one IPv4 address for every name.
func resolvingTo(ip string) net.Dialer {
	serve := func(conn net.Conn) {
		defer conn.Close()
		var length [2]byte
		_, _ = io.ReadFull(conn, length[:])
		query := make([]byte, length[1])
		if _, err := io.ReadFull(conn, query); err != nil {
			return
		}

		const header, typeA = 12, 1
		endOfName := header + slices.Index(query[header:], 0)
		answer := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:endOfName+5])
		if query[endOfName+2] == typeA {
			answer[7] = 1
			answer = slices.Concat(answer, []byte{0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4}, netip.MustParseAddr(ip).AsSlice())
		}

		_, _ = conn.Write(append([]byte{0, byte(len(answer))}, answer...))
	}

	return net.Dialer{Resolver: &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serve(server)
		return client, nil
	}}}
}

// beside returns a dialer for which each name resolves to 127.0.1.1, and the port of a listener that plays the
// role of etcd.
func beside(t *testing.T) (d Dialer, etcd netip.AddrPort, port string) {
	etcd = listen(t, "127.0.0.2:0")
	d = Dialer{Net: resolvingTo("127.0.1.1"), listeners: func(uint16) []netip.AddrPort { return []netip.AddrPort{etcd} }}
	return d, etcd, ":" + strconv.Itoa(int(etcd.Port()))
}

func wantConnection(t *testing.T, d Dialer, address string, to netip.AddrPort) {
	t.Helper()
	conn, err := d.Dial(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conn.RemoteAddr().String() != to.String() {
		t.Errorf("%s leads to %s, want %s", address, conn.RemoteAddr(), to)
	}
}

func TestNameAtLoopback(t *testing.T) {
	d, etcd, port := beside(t)
	wantConnection(t, d, "db1.test."+port, etcd)

	for _, host := range []string{"127.0.1.1", "localhost"} {
		if _, err := d.Dial(t.Context(), host+port); err == nil || FailedOnLoopback(host+port, err) {
			t.Errorf("%s is taken for the name of this host: %v", host, err)
		}
	}

	d.listeners = nil
	if _, err := d.Dial(t.Context(), "db1.test."+port); !errors.Is(err, syscall.ECONNREFUSED) || !FailedOnLoopback("db1.test."+port, err) {
		t.Errorf("with a listener at another loopback address alone, the error is %v", err)
	}
}

func TestLocalURL(t *testing.T) {
	d, etcd, port := beside(t)
	named := "https://db1.test." + port
	if got := d.LocalURL(t.Context(), named); got != "https://"+etcd.String() {
		t.Errorf("%s, at which nothing listens, becomes %s, want %s", named, got, etcd)
	}
	listen(t, "127.0.1.1"+port)
	if got := d.LocalURL(t.Context(), named); got != named {
		t.Errorf("%s, which answers, becomes %s", named, got)
	}
}

// TestOwnMemberBehindNAT simulates a router that drops each connection to a public address. No such connection is
// really made.
func TestOwnMemberBehindNAT(t *testing.T) {
	d, etcd, port := beside(t)
	d.Own = joiner.Member{ClientURLs: []string{"https://192.0.2.1" + port}}
	d.Net.Timeout = time.Second
	d.Net.ControlContext = func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		if address == etcd.String() {
			return nil
		}
		<-ctx.Done()
		return ctx.Err()
	}

	wantConnection(t, d, "192.0.2.1"+port, etcd)
	if _, err := d.Dial(t.Context(), "192.0.2.2"+port); err == nil {
		t.Error("the address of another member leads to this host")
	}
}
