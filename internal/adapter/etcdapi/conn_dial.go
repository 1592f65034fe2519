package etcdapi

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// dialedIPs remembers the IP address to which each host name resolved. A malicious server can use many names
// to pose as several hosts, but the IP address reveals that it is only one.
type dialedIPs struct {
	open func(ctx context.Context, own joiner.Member, address string) (net.Conn, error)

	mu        sync.Mutex           // protects the fields below
	own       joiner.Member        // the member that runs on this host, if any
	ipOf      map[string]string    // by host:port: the IP, or joiner.SeveralIPs
	lastAsked map[string]time.Time // by host:port: when the last poll that asked it ended
}

// expire marks these URLs as used now, and forgets the host names that no poll has asked for longer than
// maxAge. It cannot forget them earlier, because an idle connection may still be open, and be reused
// without a new dial.
func (d *dialedIPs) expire(urls map[string]bool, now time.Time, maxAge time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for raw := range urls {
		if u, err := url.Parse(raw); err == nil {
			d.lastAsked[u.Host] = now
		}
	}
	maps.DeleteFunc(d.lastAsked, func(_ string, at time.Time) bool { return now.Sub(at) > maxAge })
	maps.DeleteFunc(d.ipOf, func(address, _ string) bool { _, recent := d.lastAsked[address]; return !recent })
}

func (d *dialedIPs) setOwn(m joiner.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.own = m
}

func (d *dialedIPs) dial(ctx context.Context, address string) (net.Conn, error) {
	d.mu.Lock()
	own := d.own
	d.mu.Unlock()
	conn, err := d.open(ctx, own, address)
	if err == nil {
		d.recordIP(address, conn.RemoteAddr())
	}
	return conn, err
}

func (d *dialedIPs) dialWriteFirst(ctx context.Context, _, address string) (net.Conn, error) {
	conn, err := d.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return &writeFirstConn{Conn: conn, written: make(chan struct{})}, nil
}

func (d *dialedIPs) recordIP(address string, to net.Addr) {
	remote, err := netip.ParseAddrPort(to.String())
	if err != nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	ip := remote.Addr().Unmap().WithZone("").String()
	if before, known := d.ipOf[address]; known && before != ip {
		ip = joiner.SeveralIPs // whoever controls this name has changed its address, and could also point it at a real member
	}
	d.ipOf[address] = ip
}

// hasConnected reports whether a port has accepted any connection.
func (d *dialedIPs) hasConnected(c endpoint) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ipOf[c.address()] != ""
}

// ip returns the IP address to which the host name in a URL last resolved. It returns "" if the URL has no
// host name or was never dialed.
func (d *dialedIPs) ip(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return ""
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ipOf[u.Host]
}

// host returns the IP address behind a URL, or its host name if that is not known.
func (d *dialedIPs) host(raw string) string {
	if ip := d.ip(raw); ip != "" {
		return ip
	}
	return host(raw)
}

// writeFirstConn blocks reads until the first write. A gRPC server sends data before it has received a
// request, and net/http would treat that as an unsolicited response and write it to the standard log.
type writeFirstConn struct {
	net.Conn
	written chan struct{}
	once    sync.Once
}

func (c *writeFirstConn) Read(p []byte) (int, error) {
	<-c.written
	return c.Conn.Read(p)
}

func (c *writeFirstConn) Write(p []byte) (int, error) {
	c.once.Do(func() { close(c.written) })
	return c.Conn.Write(p)
}

func (c *writeFirstConn) Close() error {
	c.once.Do(func() { close(c.written) })
	return c.Conn.Close()
}
