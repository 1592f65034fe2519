package leave

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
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
// and does not use up --timeout, so the removal that follows has the same result as without it. It returns its
// observation, which dates from before the wait.
func AwaitPatroni(ctx context.Context, h *host.Host, unit *etcdunit.Target) (joiner.Observation, error) {
	delay, dir, o := knownPatroniDelay(ctx, h)
	if delay == 0 {
		return o, nil
	}

	if generator.IsStopping(ctx, unit.Name) { // systemd would kill an ExecStop= that waits, and the member would stay behind
		return o, nil
	}

	logrole.Warn(h.Log(), advice.Warning{
		Text: fmt.Sprintf("waiting %s before this host leaves, until Patroni in %.100q has read the member list again: "+
			"all other members have started recently, and if Patroni knows none of them, it demotes its primary", delay.Round(time.Second), dir),
		Hint: advice.Of("nothing. If Patroni already knows the address of another member, "+
			"you can interrupt this command, and run it with %s", patroni.Override),
	})

	logging.ConsoleOf(h.Log()).SetWait("waiting for Patroni", time.Now().Add(delay))
	sleep.For(ctx, delay)
	if ctx.Err() != nil {
		return o, exit.NotNow(errors.New("interrupted while waiting for Patroni: this host is still a member"))
	}

	return o, nil
}

// knownPatroniDelay ignores what cannot be read, because a wait needs evidence.
func knownPatroniDelay(ctx context.Context, h *host.Host) (delay time.Duration, dir string, o joiner.Observation) {
	ctx, cancel := context.WithTimeout(ctx, h.Settings().Timeout)
	defer cancel()

	s, o, err := h.Observe(ctx)
	if isServing := s.Quorum && s.IsHealthy(s.Own()); err == nil && isServing {
		delay, dir, err = patroniDelay(ctx, h, s)
	}
	if err != nil {
		h.Log().Debugf("cannot tell which members Patroni knows: %v", err)
	}
	return delay, dir, o
}

// patroniDelay gathers the facts for patroni.Removal.Delay. After an error, the delay covers the clusters that were read.
func patroniDelay(ctx context.Context, h *host.Host, s joiner.Status) (delay time.Duration, dir string, err error) {
	removal, err := readUptimes(ctx, s, h.API().Probes.HealthSample)
	if err != nil || !removal.LeavesOnlyNewer() {
		return 0, "", err
	}

	found, err := patroni.Read(ctx, h.API().PatroniKeys, s.Cluster.ID)
	if s.Cluster.Version.HasV2() {
		found.Clusters = append(found.Clusters, patroni.ClustersIn(h.Client().V2Values(ctx, s.Cluster.ID))...)
	}

	delay, dir = removal.Delay(found.Clusters)
	return delay, dir, err
}

// readUptimes asks the healthy voters, because the other members are of no use to Patroni.
func readUptimes(ctx context.Context, s joiner.Status, vitals func(context.Context, joiner.Member) (etcdapi.HealthSample, error)) (r patroni.Removal, err error) {
	for _, m := range s.Cluster.Members {
		if m.Learner || !s.IsHealthy(m) {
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
