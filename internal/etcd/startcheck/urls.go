package startcheck

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

var (
	clientListeners = []string{"listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"}
	peerListeners   = []string{"listen-peer-urls"}
)

func (c *check) urls() {
	for _, flag := range slices.Concat(peerListeners, clientListeners) {
		for _, u := range c.parse(flag) {
			if !strings.HasPrefix(u.Scheme, "unix") {
				c.bindable(flag, u)
			}
		}
	}
	for _, u := range c.parse("advertise-client-urls") {
		if u.Hostname() == "" && !strings.HasPrefix(u.Scheme, "unix") {
			c.failf("advertise-client-urls", "has %s, which names no host", u.String())
		}
	}
	if !c.fromFile && c.given("listen-client-urls") && c.lacks("advertise-client-urls") {
		c.failf("listen-client-urls", "needs ETCD_ADVERTISE_CLIENT_URLS beside it: set that to the URLs at which clients reach this host")
	}
}

// parse returns the URLs of a flag, and reports them if etcd's parser rejects one.
func (c *check) parse(flag string) types.URLs {
	if c.text(flag) == "" {
		return nil
	}
	urls, err := types.NewURLs(c.list(flag))
	if err != nil {
		c.failf(flag, "is not a list of URLs such as http://10.0.0.1:2379: %v", err)
	}
	return urls
}

// bindable checks that etcd can listen at a URL.
func (c *check) bindable(flag string, u url.URL) {
	ip := net.ParseIP(u.Hostname())
	if port, err := strconv.Atoi(u.Port()); err == nil && port > 65535 {
		c.failf(flag, "has %s, and no port is above 65535", u.String())
	}
	canCheckAddress := !c.process.OwnNetwork && !c.partial
	switch {
	case u.Hostname() == "localhost":
	case ip == nil:
		c.failf(flag, "has %s, but etcd listens only at an IP address or localhost: write the address, or 0.0.0.0 for all", u.String())
	case canCheckAddress && !ip.IsUnspecified() && !isOwn(ip):
		c.report(flag, Problem{Text: "has " + u.String() + ", but this host does not have that address", Passing: true, Doubt: c.process.runsOthers()})
	}
}

// isOwn asks the kernel, which also knows of ip_nonlocal_bind and local routes. It takes UDP,
// because the sandbox of this process allows no TCP port.
func isOwn(ip net.IP) bool {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	if err == nil {
		conn.Close()
	}
	return !errors.Is(err, syscall.EADDRNOTAVAIL)
}

// secure returns the first of the flags with which etcd listens for TLS, or "".
func (c *check) secure(flags []string) string {
	for _, flag := range flags {
		list := c.list(flag)
		if s := c.settings[flag]; s.From == etcdconf.Derived { // it needs no check itself, but etcd loads files for it
			list = strings.Split(s.Text, ",")
		}
		urls, _ := types.NewURLs(list)
		if slices.ContainsFunc(urls, func(u url.URL) bool { return u.Scheme == "https" }) {
			return flag
		}
	}
	return ""
}
