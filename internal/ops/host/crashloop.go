package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// A probe of a crashing etcd lasts until the crash, because etcd listens before it opens its data. By then systemd
	// may have started the next one, so exitGrace has to cover one more such start.
	exitGrace = 500 * time.Millisecond
	exitPoll  = 10 * time.Millisecond
	// maxCrashes ends the repetitions if every scan begins while the next etcd already has the data open.
	maxCrashes = 5
)

// skipsCrashedEtcd reports whether a diagnosis has to discard o, because the etcd that had this host's data open has
// exited without ever answering.
//
// An etcd that systemd keeps restarting has the data open for a moment at each start. The data can be checked only in
// between, and an observation from that moment would say that etcd is running and that nothing is to be done.
func (sc *Scanner) skipsCrashedEtcd(ctx context.Context, o joiner.Observation) bool {
	mayRepeat := sc.settings.Diagnoses && sc.crashes < maxCrashes
	if mayRepeat && mayBeCrashing(sc.settings.Policy, o) {
		if hasExited := sc.awaitExit(ctx); hasExited {
			sc.crashes++
			return true
		}
	}

	sc.crashes = 0
	return false
}

// mayBeCrashing reports whether an etcd has this host's data open, but has not answered. If its port has kept a
// request waiting until the timeout, that etcd hangs instead.
func mayBeCrashing(p joiner.Policy, o joiner.Observation) bool {
	if !o.Disk.Running {
		return false
	}

	s, _ := joiner.StatusOf(p, o)
	own := s.Own()
	urls := slices.Concat(p.PeerURLs, own.PeerURLs, own.ClientURLs)
	hangs := slices.ContainsFunc(o.Failures, func(f joiner.Failure) bool { return f.Hangs && slices.Contains(urls, f.URL) })
	return own.Health.Reached == "" && !hangs
}

// awaitExit waits for up to exitGrace until no etcd has this host's data open.
func (sc *Scanner) awaitExit(ctx context.Context) (hasExited bool) {
	ctx, cancel := context.WithTimeout(ctx, exitGrace)
	defer cancel()
	for ctx.Err() == nil {
		if d, err := sc.host.ReadDisk(); err == nil && !d.Running {
			return true
		}
		sleep.For(ctx, exitPoll)
	}
	return false
}
