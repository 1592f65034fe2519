// Package etcdconn opens network connections to members, including the member on this host. It also provides the
// settings that all gRPC connections to a member share. Package etcdapi sends its requests over these connections.
//
// A member's URLs are meant for other hosts, and its own host may be unable to reach them. Debian's /etc/hosts
// maps the host name to 127.0.1.1, where etcd does not listen, and a NAT router may not route a connection back to
// its source. In these cases, the connection is made to the address at which etcd really listens. Nothing else
// changes: TLS still verifies the host in the URL, and the ID in the response shows which member has answered.
package etcdconn

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// Dialer connects to members. The zero value treats no member as the local one.
type Dialer struct {
	// Own is the member whose etcd runs on this host.
	Own joiner.Member
	// Net opens each connection.
	Net net.Dialer

	listeners func(port uint16) []netip.AddrPort // if nil, the kernel is asked
}

// NewDialer returns a Dialer for the cluster that s describes. It sets Own only if the local member has answered.
func NewDialer(s joiner.Status) (d Dialer) {
	for _, m := range s.Cluster.Members {
		if m.ID == s.Self && m.Health.Reached != "" {
			d.Own = m
		}
	}
	return d
}

// ownTimeout is how long Dial tries the local member's URL before it tries the member's listening address. A
// router may silently drop the connection.
const ownTimeout = 300 * time.Millisecond

// Dial connects to a host:port. If that fails for the local member, or for a name that resolves to loopback, it
// connects to the address at which this host listens on that port.
func (d Dialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	if d.isOwn(address) {
		if conn, err := d.dialOwn(ctx, address); err == nil {
			return conn, nil
		}
	}
	conn, err := d.open(ctx, address)
	if FailedOnLoopback(address, err) {
		if conn, found := d.dialListener(ctx, address); found {
			return conn, nil
		}
	}
	return conn, err
}

// LocalURL returns a URL at which other programs on this host reach a member. That is the URL itself,
// unless its name resolves to loopback and the port is open only at another address of this host.
func (d Dialer) LocalURL(ctx context.Context, raw string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	u, err := url.Parse(raw)
	if err != nil || joiner.Loopback(raw) {
		return raw
	}

	addrs, _ := d.Net.Resolver.LookupNetIP(ctx, "ip", u.Hostname()) // if the lookup fails, the URL is returned unchanged
	if !slices.ContainsFunc(addrs, netip.Addr.IsLoopback) {
		return raw
	}

	conn, err := d.Dial(ctx, u.Host)
	if err != nil {
		return raw
	}
	defer conn.Close()

	if at := conn.RemoteAddr().(*net.TCPAddr); !slices.ContainsFunc(addrs, func(a netip.Addr) bool { return at.IP.Equal(a.AsSlice()) }) {
		u.Host = at.String()
	}

	return u.String()
}

func (d Dialer) isOwn(address string) bool {
	return slices.ContainsFunc(slices.Concat(d.Own.PeerURLs, d.Own.ClientURLs), func(raw string) bool {
		u, err := url.Parse(raw)
		return err == nil && u.Host == address && !joiner.Loopback(raw)
	})
}

func (d Dialer) dialOwn(ctx context.Context, address string) (net.Conn, error) {
	brief, cancel := context.WithTimeout(ctx, ownTimeout)
	defer cancel()
	conn, err := d.open(brief, address)
	if err != nil {
		if conn, found := d.dialListener(ctx, address); found {
			return conn, nil
		}
	}
	return conn, err
}

// dialListener connects to a listener of this host on the port of an address.
func (d Dialer) dialListener(ctx context.Context, address string) (conn net.Conn, found bool) {
	for _, listener := range d.listenersFor(address) {
		if conn, err := d.open(ctx, listener.String()); err == nil {
			return conn, true
		}
	}
	return nil, false
}

func (d Dialer) listenersFor(address string) []netip.AddrPort {
	_, number, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(number, 10, 16)
	switch {
	case err != nil:
		return nil
	case d.listeners != nil:
		return d.listeners(uint16(port))
	}
	return listenersOn(uint16(port))
}

// Guard is a hook that can reject a connection to a host:port before it is made. Unit tests use it to stay away from
// a real etcd on the machine.
var Guard = func(address string) error { return nil }

func (d Dialer) open(ctx context.Context, address string) (net.Conn, error) {
	if err := Guard(address); err != nil {
		return nil, err
	}
	return d.Net.DialContext(ctx, "tcp", address)
}

// FailedOnLoopback reports whether a connection to a host:port has failed without leaving this host, because the name
// resolves to a loopback address here. Such a failure says nothing about the host that the name refers to
// elsewhere. The result is false for a name such as localhost, which means loopback on every host.
func FailedOnLoopback(address string, err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	if !ok || joiner.Loopback("http://"+address) {
		return false
	}
	to, _ := failed.Addr.(*net.TCPAddr)
	return to != nil && to.IP.IsLoopback()
}

// Config returns the settings of an etcd client for one URL. The client uses no proxy, logs nothing, and rejects
// responses of more than maxAnswer bytes.
func Config(url string, tls *tls.Config, dial func(context.Context, string) (net.Conn, error), maxAnswer int) clientv3.Config {
	return clientv3.Config{
		Endpoints:          []string{url},
		TLS:                tls,
		Logger:             zap.NewNop(),
		MaxCallRecvMsgSize: maxAnswer, // for the methods of the client
		DialOptions: []grpc.DialOption{
			grpc.WithNoProxy(),
			grpc.WithContextDialer(dial),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)), // for calls on its connection
		},
	}
}

// AuthIsOn asks a member whether authentication is enabled in its cluster. If there is an error, the result is
// true.
//
// etcd 3.4 reveals this only in its response to a login, and older 3.4 releases panic on the log entry that
// AuthStatus writes. So if any member may run 3.4, AuthIsOn tries to log in as a user that does not exist. If
// authentication is enabled, etcd logs a warning about that attempt.
func AuthIsOn(ctx context.Context, auth pb.AuthClient, mayRun34 bool) (bool, error) {
	if !mayRun34 {
		answer, err := auth.AuthStatus(ctx, &pb.AuthStatusRequest{})
		if status.Code(err) != codes.Unimplemented {
			return err != nil || answer.Enabled, err
		}
	}

	_, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{}) // etcd has no user without a name
	switch err = rpctypes.Error(err); {
	case errors.Is(err, rpctypes.ErrAuthNotEnabled):
		return false, nil
	case errors.Is(err, rpctypes.ErrAuthFailed):
		return true, nil
	}

	return true, err
}
