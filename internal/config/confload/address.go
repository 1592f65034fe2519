package confload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// addressHistory describes the addresses that this host's member had before. It is zero for a host without data.
type addressHistory struct {
	entry    address.Host    // the member's peer URL in its data
	name     string          // the member's name in its data
	resolved address.Host    // the same host, with its addresses from DNS and its member name from the host list
	others   []joiner.Member // the other members in its data
	peers    []address.Host  // the hosts of those members. Only set if this host has lost its address, to choose a new one
	move     statedir.Move
	// inCertificate is the address that was in use when the member's certificate was signed. On a host without data, it comes
	// from an earlier attempt to start.
	inCertificate netip.Addr
}

// isReachable reports whether the member has a peer URL for other hosts, unlike the one that a distribution's package starts.
func (h addressHistory) isReachable() bool {
	return h.entry.Host != "" && !joiner.Loopback(address.URL("http", h.entry.Host, h.entry.Port))
}

// isKnownByName reports whether the cluster knows the member by a DNS name.
func (h addressHistory) isKnownByName() bool {
	return h.entry.Host != "" && len(h.entry.Addrs) == 0 && !joiner.Loopback("http://"+h.entry.Host)
}

func (f facts) readAddressHistory() (p addressHistory) {
	p.inCertificate, _ = netip.ParseAddr(f.certsDir(f.Options).Address())
	if !f.hasData(f.Options) {
		return p
	}
	self, others := datadir.ReadMembers(f.dataDirs(f.Options))
	if entries := parseURLs(self.PeerURLs); len(entries) > 0 {
		p.entry = entries[0]
	}
	p.name = self.Name
	p.others = others
	p.move = f.moveFile().Read()
	return p
}

// moveFile returns the record of an address change. It is in the history directory, or next to the certificates if the
// host keeps no history.
func (f facts) moveFile() statedir.MoveFile {
	dataDir, _ := f.dataDirs(f.Options)
	return statedir.MoveFileOf(cmp.Or(statedir.HistoryDir(f.Options.HistoryDir), string(f.certsDir(f.Options))), dataDir)
}

// addressChoice is the address at which etcd listens, and how it relates to the member's earlier address.
type addressChoice struct {
	address           netip.Addr
	former            netip.Addr // the address at which the cluster knows the member, if that is known
	formerMissing     bool       // the host no longer has the former address, so the member would have to move
	err               error      // why there is no address
	placeholderReason string     // if the address is only a placeholder, the reason: see provisional.go
}

// chooseAddress chooses the address. A member keeps its current address, unless a setting selects another one.
func (f facts) chooseAddress() addressChoice {
	if f.machineErr != nil {
		return addressChoice{err: exit.Usagef("%w", f.machineErr).About("address")}
	}

	selector := f.selector()
	running := f.past.move.Current
	if !f.purpose.starts() && f.machine.Has(running) {
		// The last start has moved the member. Its etcd stays at that address until the next start, even if the former
		// address is back.
		return addressChoice{address: running}
	}

	p := addressChoice{former: f.formerAddress()}
	p.address, p.formerMissing = f.machine.AddressToKeep(selector, address.PastAddresses{InData: p.former, GivenUp: f.past.move.GivenUp})
	if p.address.IsValid() {
		return p
	}

	ip, err := f.machine.ChooseAddress(selector, f.destinations(), f.past.inCertificate)
	cutOff := len(f.past.peers) > 0 && !slices.ContainsFunc(f.past.peers, f.hasRouteTo)
	if err == nil && p.formerMissing && cutOff {
		// While DNS is down, for example, the member could move to a second interface at which it reaches no quorum.
		err = fmt.Errorf("%w with a route to the other members, or DNS does not know them", address.ErrNone)
	}

	switch {
	case err == nil:
		p.address = ip
	case f.setsOwnURLs() && f.Options.Fleet.Address == "": // the address only goes into the certificate
		p.address = netip.MustParseAddr("127.0.0.1")
	case errors.Is(err, address.ErrNone) || p.formerMissing:
		p.err = exit.NotNow(err).About("address")
	default:
		p.err = exit.Usagef("%w", err).About("address")
	}

	p.formerMissing = p.formerMissing && !f.setsOwnURLs()
	return p
}

// setsOwnURLs reports whether the operator has set both the URLs at which etcd listens and those that it advertises.
func (f facts) setsOwnURLs() bool {
	return f.explicitPeerURLs() != "" && f.etcd.ExplicitValue("listen-peer-urls") != "" && f.etcd.ExplicitValue("listen-client-urls") != ""
}

// selector returns the value of --address. Without that flag, it returns the address in a peer URL that the operator
// has set, provided that this host has that address.
func (f facts) selector() string {
	if f.Options.Fleet.Address != "" || len(f.explicitHosts) == 0 {
		return f.Options.Fleet.Address
	}

	h := f.explicitHosts[0]
	if i := slices.IndexFunc(f.knownHosts, h.SamePlace); i >= 0 { // a name is only recognized as local in the context of the whole list
		h = f.knownHosts[i]
	}

	isOwn := func(ip netip.Addr) bool { return ip.IsLoopback() || f.machine.Has(ip) }
	isLocal := len(h.Addrs) > 0 && isOwn(h.Addrs[0])
	if isLocal && !h.OwnName {
		return h.Addrs[0].String()
	}

	return ""
}

// formerAddress returns the address at which the member used to listen, or zero. If the cluster knows the member by a DNS
// name or behind NAT, its data does not contain that address, so it comes from DNS or from the member's certificate.
func (f facts) formerAddress() netip.Addr {
	entry := f.past.entry
	switch {
	case entry.Host == "":
		return netip.Addr{}
	case len(entry.Addrs) > 0 && len(f.explicitHosts) == 0:
		return entry.Addrs[0]
	}
	if h := f.past.resolved; len(h.Addrs) > 0 && !h.OwnName && f.machine.Has(h.Addrs[0]) {
		return h.Addrs[0]
	}
	return f.past.inCertificate
}

// destinations returns the hosts that help to choose this host's address: if one of them is this host, its address is
// used, and otherwise the source address of the route to them. For a member, the other hosts come from its data,
// because a configured list may be out of date.
func (f facts) destinations() []address.Host {
	all := slices.Concat(f.explicitHosts, f.knownHosts, f.srvHosts, f.sourceHosts)
	if f.past.entry.Host == "" {
		return all
	}
	return append(slices.DeleteFunc(all, func(h address.Host) bool { return !f.hasRouteTo(h) }), f.past.peers...)
}

// peersOf returns the hosts of the members' peer URLs.
func peersOf(members []joiner.Member) (all []address.Host) {
	for _, m := range members {
		all = append(all, parseURLs(m.PeerURLs)...)
	}
	return all
}

func (f facts) hasRouteTo(h address.Host) bool {
	if len(h.Addrs) == 0 {
		return false
	}
	_, routed := f.machine.Source(h.Addrs[0])
	return routed
}

// moveRecord returns the record of the address change for a start at the address chosen in p. It is zero if the member's
// data already has the address at which etcd listens.
func (f facts) moveRecord(p addressChoice) statedir.Move {
	left := f.past.move.GivenUp
	if p.formerMissing {
		left = cmp.Or(left, p.former)
	}

	chosenBySetting := p.address != p.former && p.address != left && !p.formerMissing
	if p.address == left || chosenBySetting {
		// The member has returned to the address that it had lost, or the operator has moved it, so it must not move
		// back later.
		left = netip.Addr{}
	}

	moved := p.former.IsValid() && p.address != p.former
	if !left.IsValid() && !moved {
		return statedir.Move{}
	}

	return statedir.Move{GivenUp: left, Current: p.address}
}

// addressToReturnTo handles a running member that has moved because its address had disappeared. It returns that old
// address if the host has it again and the next start would use it. Otherwise it returns zero.
func (f facts) addressToReturnTo() netip.Addr {
	m := f.past.move
	kept, _ := f.machine.AddressToKeep(f.selector(), address.PastAddresses{InData: f.formerAddress(), GivenUp: m.GivenUp})
	if !m.GivenUp.IsValid() || kept != m.GivenUp {
		return netip.Addr{}
	}
	return kept
}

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

	logrole.Warnf(f.Log, "this host does not have the address %s of its member: "+
		"waiting for it for up to %s, unless a quorum is reachable from another address", first.former, f.Options.DeadAfter)
	end := time.Now().Add(min(f.Options.DeadAfter, f.Options.Timeout))
	for p := first; p.formerMissing; p = f.chooseAddress() {
		mayMove := p.err == nil
		switch {
		case mayMove && quorumAnswers(ctx, p.address, f.past.others):
			logrole.Warnf(f.Log, "a quorum is reachable from %s: moving the member to that address", p.address)
			return f, nil
		case time.Now().After(end) && mayMove:
			logrole.Warnf(f.Log, "the address %s has not appeared: moving the member to %s. "+
				"It will move back if the old address returns", p.former, p.address)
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
