package remoterestore

import (
	"errors"

	"github.com/sttts/elastic-etcd/joiner"
)

// HostView is what a host knows between two restores. Only one process of a host may act on it.
type HostView struct {
	Self   Host
	Nonce  string // of its latest offer
	Record Record
	Life   Life
	// Empty reports that the data directory is mounted, and has no data, not even damaged data.
	Empty bool
}

// HostStep is what a host does next.
type HostStep int

// The steps of a host.
const (
	HostWait    HostStep = iota
	HostExit             // nothing is left to do
	HostOffer            // write an offer
	HostRestore          // execute the request, with Commit and CheckBeforePlacing
	HostFail             // end the request as Failed
	HostFinish           // end the request as Done
)

// IsOpenFor reports whether a restore is under way on this host.
func (r Record) IsOpenFor(h Host) bool { return r.IsOpen() && r.Host.is(h) }

// DecideHost returns the next step of a host, and the reason for HostFail.
func DecideHost(v HostView) (step HostStep, reason string) {
	r, isOwn := v.Record, v.Record.IsOpenFor(v.Self)
	switch {
	case r.State == Committed && v.Life.Cluster() == r.Cluster: // on any host, because the restoring one may be gone
		return HostFinish, ""
	case !v.Empty && isOwn && r.State == Committed:
		return HostWait, ""
	case !v.Empty:
		return HostExit, ""
	case isOwn && (r.State == Committed || r.Nonce != v.Nonce):
		return HostFail, "the restore was interrupted before any data was in place"
	case isOwn && v.Life.Sign() != "":
		return HostFail, v.Life.Sign()
	case isOwn:
		return HostRestore, ""
	case v.Life.IsUsed() && v.Life.Sign() == "":
		return HostOffer, ""
	}

	return HostWait, ""
}

var errTakenAway = errors.New("the request was withdrawn or replaced")

// Commit returns what a host writes once the restored data is ready in a temporary directory. It accepts a request that
// the host has committed already, because the reply to a write can be lost.
func Commit(r Record, nonce string, cluster joiner.ID) (Request, error) {
	if !r.IsOpen() || r.Nonce != nonce {
		return Request{}, errTakenAway
	}
	r.State = Committed
	r.Cluster = cluster
	return r.Request, nil
}

// CheckBeforePlacing returns an error unless a host may rename the restored data into place. The host reads r and l
// after its commit.
func CheckBeforePlacing(r Record, nonce string, l Life) error {
	if r.State != Committed || r.Nonce != nonce {
		return errTakenAway
	}
	if sign := l.Sign(); sign != "" {
		return errors.New(sign)
	}
	return nil
}
