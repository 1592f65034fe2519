package confload

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	addressPollInterval = 500 * time.Millisecond // how often this host's addresses are polled
	dialTimeout         = time.Second
)

// awaitAddress waits until this host has the address that is recorded in its etcd data, and returns the updated facts.
// DHCP often answers shortly after etcd is started, and if all members moved to other addresses in the meantime, they
// would not find each other. The wait ends early if a quorum is reachable from a new address, and otherwise after
// --dead-after.
func (f facts) awaitAddress(ctx context.Context) (_ facts, err error) {
	first := f.chooseAddress()
	if !first.formerMissing {
		return f, nil
	}
	f.Logf("this host does not have the address %s of its member: "+
		"waiting for it for up to %s, unless a quorum is reachable from another address", first.former, f.Options.DeadAfter)
	end := time.Now().Add(min(f.Options.DeadAfter, f.Options.Timeout))
	for p := first; p.formerMissing; p = f.chooseAddress() {
		mayMove := p.err == nil
		switch {
		case mayMove && quorumAnswers(ctx, p.address, f.past.others):
			f.Logf("a quorum is reachable from %s: moving the member to that address", p.address)
			return f, nil
		case time.Now().After(end) && mayMove:
			f.Logf("the address %s has not appeared: moving the member to %s. It will move back if the old address returns", p.former, p.address)
			return f, nil
		case time.Now().After(end):
			return f, exit.NotNow(fmt.Errorf("etcd cannot start yet, because the address %s of its member is missing: bring it up, "+
				"and systemd will retry automatically; to move the member instead, give one of this host's addresses, %s, as --address",
				p.former, f.machine.Describe(f.machine.Addrs())))
		}
		sleep.For(ctx, addressPollInterval)
		if ctx.Err() != nil {
			return f, exit.NotNow(fmt.Errorf("interrupted while waiting for the address %s", p.former))
		}
		if f, err = f.withNetwork(ctx); err != nil {
			return f, err
		}
	}
	return f, nil
}

// quorumAnswers reports whether enough other voters to form a quorum on their own accept a connection from the given
// address. That proves no more than that the network works, so the result is only used to end the wait for the old
// address. Package joiner decides whether the member's peer URL is updated.
func quorumAnswers(ctx context.Context, from netip.Addr, others []joiner.Member) bool {
	var answers atomic.Int32
	var dials sync.WaitGroup
	voters := 1
	for _, m := range others {
		if m.Learner {
			continue
		}
		voters++
		dials.Go(func() {
			if acceptsConnection(ctx, from, parseURLs(m.PeerURLs)) {
				answers.Add(1)
			}
		})
	}
	dials.Wait()
	return int(answers.Load()) > voters/2
}

func acceptsConnection(ctx context.Context, from netip.Addr, places []address.Host) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))}
	for _, h := range places {
		if conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(h.Host, strconv.Itoa(h.Port))); err == nil {
			conn.Close()
			return true
		}
	}
	return false
}

// checkAddress returns an error if a new start would choose a different address. A host without data can take minutes
// to reach a decision, and more interfaces may have come up in that time.
func (f facts) checkAddress(chosen netip.Addr) error {
	f.machine, f.machineErr = address.ThisMachine()
	if now := f.chooseAddress(); now.err == nil && now.address != chosen {
		return fmt.Errorf("this run began with the address %s, but the host now has a more suitable address, %s", chosen, now.address)
	}
	return nil
}
