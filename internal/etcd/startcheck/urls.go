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
				c.checkBindable(flag, u)
			}
			if len(socketName(flag, u)) > maxSocketName {
				c.failf(flag, "has %s, but the path of a socket can have at most %d bytes", u.String(), maxSocketName)
			}
		}
	}

	for _, u := range c.parse("advertise-client-urls") {
		if u.Hostname() == "" && !strings.HasPrefix(u.Scheme, "unix") {
			c.failf("advertise-client-urls", "has %s, which names no host", u.String())
		}
	}

	if !c.fromFile && c.isSet("listen-client-urls") && c.isKnownUnset("advertise-client-urls") {
		c.failf("listen-client-urls", "needs ETCD_ADVERTISE_CLIENT_URLS as well: set that variable to the URLs at which clients reach this host")
	}
}

// parse returns the URLs of a flag. It reports a problem if etcd's parser rejects one of them.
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

// checkBindable checks that etcd can listen at a URL.
func (c *check) checkBindable(flag string, u url.URL) {
	ip := net.ParseIP(u.Hostname())
	if port, err := strconv.Atoi(u.Port()); err == nil && port > 65535 {
		c.failf(flag, "has %s, but a port cannot be above 65535", u.String())
	}
	canCheckAddress := !c.process.OwnNetwork && !c.mayBeIncomplete
	switch {
	case u.Hostname() == "localhost":
	case ip == nil:
		c.failf(flag, "has %s, but etcd listens only at an IP address or localhost: write the address, or 0.0.0.0 for all", u.String())
	case canCheckAddress && !ip.IsUnspecified() && !isLocalAddress(ip):
		c.report(flag, Problem{Text: "has " + u.String() + ", but this host does not have that address", Transient: true, Uncertain: c.process.runsUnknownCommands()})
	}
}

// isLocalAddress reports whether this host can bind to an address. It asks the kernel, which also takes
// ip_nonlocal_bind and local routes into account. It uses UDP, because the sandbox of this process does not allow
// it to bind a TCP port.
func isLocalAddress(ip net.IP) bool {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	if err == nil {
		conn.Close()
	}
	return !errors.Is(err, syscall.EADDRNOTAVAIL)
}

// firstWithHTTPS returns the first of the flags that makes etcd listen for TLS, or "" if none does.
func (c *check) firstWithHTTPS(flags []string) string {
	for _, flag := range flags {
		list := c.list(flag)
		if s := c.settings[flag]; s.From == etcdconf.Derived { // a derived value needs no check itself, but etcd loads TLS files for it
			list = strings.Split(s.Text, ",")
		}
		urls, _ := types.NewURLs(list)
		if slices.ContainsFunc(urls, func(u url.URL) bool { return u.Scheme == "https" }) {
			return flag
		}
	}
	return ""
}
