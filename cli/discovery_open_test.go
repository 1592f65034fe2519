package cli

import (
	"net"
	"testing"
)

func TestIsOpen(t *testing.T) {
	for _, c := range []struct {
		at      net.Addr
		options serveOptions
		want    bool
	}{
		{&net.TCPAddr{IP: net.IPv4zero}, serveOptions{}, true},
		{&net.TCPAddr{IP: net.IPv6zero}, serveOptions{}, true},
		{&net.TCPAddr{}, serveOptions{}, true},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, serveOptions{AdminTokenFile: "x", CertFile: "c", KeyFile: "k"}, true},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, serveOptions{NewTokenFile: "x"}, false},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)}, serveOptions{TrustedCAFile: "x"}, false},
		{&net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}, serveOptions{}, false},
		{&net.TCPAddr{IP: net.IPv6loopback}, serveOptions{}, false},
		{&net.UnixAddr{Name: "/run/d.sock", Net: "unix"}, serveOptions{}, false},
	} {
		if got := isOpen(c.options, c.at); got != c.want {
			t.Errorf("%v %+v: %v", c.at, c.options, got)
		}
	}
}
