package leave

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// AwaitPatroni waits as long as this host's member may be the only one that a running Patroni knows. It holds no lock,
// and does not use up --timeout, so the removal that follows has the same result as without it.
func AwaitPatroni(ctx context.Context, h *host.Host, unit *etcdunit.Target) error {
	delay, dir := knownPatroniDelay(ctx, h)
	if delay == 0 {
		return nil
	}

	if generator.IsStopping(ctx, unit.Name) { // systemd would kill an ExecStop= that waits, and the member would stay behind
		return nil
	}

	logrole.Warn(h.Reporter.Log, advice.Warning{
		Text: fmt.Sprintf("waiting %s before this host leaves, until Patroni in %.100q has read the member list again: "+
			"all other members have started recently, and if Patroni knows none of them, it demotes its primary", delay.Round(time.Second), dir),
		Hint: advice.Of("nothing. If Patroni already knows the address of another member, "+
			"you can interrupt this command, and run it with %s", patroni.Override),
	})

	logging.ConsoleOf(h.Reporter.Log).SetActivity("waiting for Patroni")
	sleep.For(ctx, delay)
	if ctx.Err() != nil {
		return exit.NotNow(errors.New("interrupted while waiting for Patroni: this host is still a member"))
	}

	return nil
}

// knownPatroniDelay ignores what cannot be read, because a wait needs evidence.
func knownPatroniDelay(ctx context.Context, h *host.Host) (delay time.Duration, dir string) {
	delay, dir, err := patroniDelay(ctx, h, h.Client)
	if err != nil {
		h.Reporter.Log.Debugf("cannot tell which members Patroni knows: %v", err)
	}
	return delay, dir
}

// v2Reader reads the keys of a Patroni that uses the v2 API.
type v2Reader interface {
	V2Values(ctx context.Context, cluster joiner.ID) map[string][]byte
}

// patroniDelay gathers the facts for patroni.Removal.Delay. After an error, the delay covers the clusters that were read.
func patroniDelay(ctx context.Context, h *host.Host, v2 v2Reader) (delay time.Duration, dir string, err error) {
	ctx, cancel := context.WithTimeout(ctx, h.Settings.Timeout)
	defer cancel()

	o, err := h.Observe(ctx)
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	isServing := s.Quorum && s.Takes(s.Own())
	if err != nil || !isServing {
		return 0, "", err
	}

	removal, err := readUptimes(ctx, s, h.Probes.Vitals)
	if err != nil || !removal.LeavesOnlyNewer() {
		return 0, "", err
	}

	found, err := patroni.Read(ctx, h.PatroniKeys, s.Cluster.ID)
	if s.Cluster.Version.HasV2() {
		found.Clusters = append(found.Clusters, patroni.ClustersIn(v2.V2Values(ctx, s.Cluster.ID))...)
	}

	delay, dir = removal.Delay(found.Clusters)
	return delay, dir, err
}

// readUptimes asks the healthy voters, because the other members are of no use to Patroni.
func readUptimes(ctx context.Context, s joiner.Status, vitals func(context.Context, joiner.Member) (etcdapi.Vitals, error)) (r patroni.Removal, err error) {
	for _, m := range s.Cluster.Members {
		if m.Learner || !s.Takes(m) {
			continue
		}

		v, err := vitals(ctx, m)
		if err != nil {
			return patroni.Removal{}, err
		}
		if v.Started.Unix() <= 0 {
			return patroni.Removal{}, fmt.Errorf("member %s does not report its start time", m.ID)
		}

		uptime := time.Since(v.Started) + v.ClockAhead
		if m.ID == s.Self {
			r.Leaving = uptime
		} else {
			r.Remaining = append(r.Remaining, uptime)
		}
	}

	return r, nil
}
