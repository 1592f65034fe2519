package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// exitGrace covers one start of a crashing etcd, which may wait a second for each member that is off.
	exitGrace = 3 * time.Second
	exitPoll  = 10 * time.Millisecond
	// maxCrashes ends the repetitions if every scan begins while the next etcd already has the data open.
	maxCrashes = 5
)

// skipsCrashedEtcd reports whether a diagnosis has to discard o, because the etcd that had this host's data open has
// exited.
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

// mayBeCrashing reports whether an etcd has this host's data open, and has not answered or has closed a connection.
// An etcd that lets a request time out, or that denies access, is not about to exit.
func mayBeCrashing(p joiner.Policy, o joiner.Observation) bool {
	if !o.Disk.Running {
		return false
	}

	s, _ := joiner.StatusOf(p, o)
	own := s.Own()
	urls := slices.Concat(p.PeerURLs, own.PeerURLs, own.ClientURLs)
	failures := filter.Keep(o.Failures, func(f joiner.Failure) bool { return slices.Contains(urls, f.URL) })
	if slices.ContainsFunc(failures, func(f joiner.Failure) bool { return f.Request.Reset }) {
		return true // even if that counts as a denial: a crash after the TLS handshake looks like one
	}

	_, isShutOut := joiner.ShutOut(p, o)
	runsOn := slices.ContainsFunc(failures, func(f joiner.Failure) bool { return f.Hangs || f.Denied != "" })
	return own.Health.Reached == "" && !isShutOut && !runsOn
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
