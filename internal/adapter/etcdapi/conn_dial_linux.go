package etcdapi

import (
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// retransmitTimeout limits how long the kernel retransmits data. The kernel continues to do so after this
// process has exited, and a membership change must not reach etcd after the membership lock has expired.
const retransmitTimeout = 15 * time.Second

// dialShortLived opens a connection that is aborted if sent data stays unacknowledged for retransmitTimeout.
func dialShortLived(ctx context.Context, own joiner.Member, address string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			// If this fails, the kernel's own limit of some minutes applies.
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(retransmitTimeout.Milliseconds()))
		})
	}}
	// If the address of this host's own member cannot be reached from here, Dial connects to the address at which
	// this host listens on that port.
	return etcdconn.Dialer{Own: own, Net: d}.Dial(ctx, address)
}
