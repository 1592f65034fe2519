package risk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// The codes about Patroni.
const (
	PatroniNoLeader     Code = "patroni-no-leader"
	PatroniPaused       Code = "patroni-paused"
	PatroniUnread       Code = "patroni-unread"
	PatroniTooOld       Code = "patroni-too-old"
	PatroniRetryTimeout Code = "patroni-retry-timeout"
	PatroniTTL          Code = "patroni-ttl"
	PatroniFailsafeOff  Code = "patroni-failsafe-off"
)

// readPatroni reports a failed search only if etcd has denied it, or if this host or the keys show a Patroni.
// So an etcd without Patroni gets no risk for being large or slow.
func (g *gathering) readPatroni(ctx context.Context, h *host.Host, s joiner.Status) {
	local := patroni.LocalDirs(h.Root)
	if len(local) > 0 { // this stays without a quorum, or if Gather stops waiting
		g.add(func(f *Facts) { f.PatroniUnread = "no quorum of etcd has answered in time" })
	}
	if !s.Quorum {
		return
	}
	var found patroni.Found
	var err error
	if s.Cluster.API == "v3" {
		found, err = patroni.Read(ctx, h.API, s.Cluster.ID)
	}
	clusters, unread := patroni.Locate(h.Root, found.Clusters), ""
	if etcdapi.IsDenied(err) || (found.Partial && len(local)+len(clusters) > 0) {
		unread = cmp.Or(err, errors.New("etcd has too many keys and leases to search them all")).Error()
	}
	g.add(func(f *Facts) { f.Patroni, f.PatroniUnread = clusters, unread })
	if s.Cluster.Version.HasV2() && patroni.UsesV2(h.API.V2Data(ctx, s.Cluster.ID).Keys, local, clusters) {
		g.add(func(f *Facts) {
			f.PatroniUnread = "it seems to use the v2 API (its section etcd instead of etcd3), which doctor does not read and etcd 3.6 does not have"
		})
	}
}

func patroniUnread(f Facts) []Risk {
	if f.PatroniUnread == "" {
		return nil
	}
	return aboutCluster(PatroniUnread, Advice, "Patroni's keys cannot be read, so this report may miss a failover, a pause or a lost leader key: "+f.PatroniUnread,
		"on a node of Patroni, with its configuration as FILE, run: patronictl -c FILE list; patronictl -c FILE history")
}

func patroniLeaderless(f Facts) []Risk {
	return perPatroni(f.Patroni, PatroniNoLeader, Now, func(c patroni.Cluster) string {
		if !c.Leaderless {
			return ""
		}
		if c.Paused { // a primary whose Patroni has stopped keeps running
			return "no node has Patroni's leader key, and none is promoted during the pause, so PostgreSQL may have no primary"
		}
		return "no node has Patroni's leader key, so PostgreSQL has no primary, unless a failover is just completing"
	}, func(g patroni.Group) string {
		return "read in Patroni's log why no node takes over. To see their state and lag, " + g.HowToRun("list")
	})
}

func patroniPaused(f Facts) []Risk {
	return perPatroni(f.Patroni, PatroniPaused, Soon, func(c patroni.Cluster) string {
		if !c.Paused {
			return ""
		}
		text := "it is paused (maintenance mode), so it does not fail over"
		if version, old := c.Lacks(patroni.LoginFix); old && f.Status.Auth != joiner.AuthOff {
			text += fmt.Sprintf(". If etcd was restarted or auth was switched on during the pause, version %s needs a restart on each node before it is resumed", version)
		}
		return text
	}, func(g patroni.Group) string {
		return "once your maintenance and any rolling operation of elastic-etcd are over, " + g.HowToRun("resume --wait")
	})
}

// perPatroni returns one risk for the clusters that have the same text, and none for those whose text is empty.
func perPatroni(clusters []patroni.Cluster, code Code, urgency Urgency, text func(patroni.Cluster) string, remedy func(patroni.Group) string) (risks []Risk) {
	for _, g := range patroni.GroupBy(clusters, text) {
		risks = append(risks, aboutCluster(code, urgency, "Patroni in "+g.String(), remedy(g))...)
	}
	return risks
}

func setting(name string, d time.Duration) string { return fmt.Sprintf("%s=%d", name, d/time.Second) }

// patroniTooOld counts a paused cluster too, because the pause will end.
func patroniTooOld(f Facts) (risks []Risk) {
	if f.Status.Auth == "" {
		return nil
	}
	v := patroni.Judge(f.Patroni, patroni.Change{Auth: f.Status.Auth == joiner.AuthOn, Running: patroni.Releases(f.Status.Cluster.Members)})
	for _, o := range v.Obstacles {
		risks = append(risks, aboutCluster(PatroniTooOld, Soon, o.Harm(), o.Remedy())...)
	}
	return append(risks, perPatroni(v.NeedPause(), PatroniTooOld, Soon, func(c patroni.Cluster) string {
		version, _ := c.Lacks(patroni.LoginFix)
		return fmt.Sprintf("version %s does not log in again to renew its leader key, as this etcd with auth demands, "+
			"so a restart or a crash of one member may demote the primary, also in failsafe_mode", version)
	}, func(g patroni.Group) string {
		return g.Clusters[0].HowToUpgrade() + ". Until then, pause it before a member restarts: restart --all prints the steps"
	})...)
}

// patroniImpatient: followers wait one to two election timeouts before they elect a new leader.
func patroniImpatient(f Facts) []Risk {
	var timeout time.Duration
	for _, m := range f.Status.Cluster.Members {
		timeout = max(timeout, f.host(m.ID).ElectionTimeout())
	}
	retry := (3*timeout + time.Second - 1).Truncate(time.Second)
	return perPatroni(f.Patroni, PatroniRetryTimeout, Soon, func(c patroni.Cluster) string {
		if f.Status.Voters < 2 || c.Failsafe || 2*timeout < c.Timeouts.Retry {
			return ""
		}
		return fmt.Sprintf("an election may take %s, twice etcd's election timeout, and use up the retry_timeout of %s, so the loss of etcd's leader may demote the primary", 2*timeout, c.Timeouts.Retry)
	}, func(g patroni.Group) string {
		var ttl time.Duration
		for _, c := range g.Clusters {
			c.Timeouts.Retry = retry
			ttl = max(ttl, c.Timeouts.TTL, c.Timeouts.LeastTTL())
		}
		return "lower etcd's election timeout, or accept a slower failover of PostgreSQL and, " + g.HowToSet(setting("retry_timeout", retry), setting("ttl", ttl))
	})
}

// patroniTTL finds only a Patroni before 3.2.0, because later ones shorten their other timeouts.
func patroniTTL(f Facts) []Risk {
	return perPatroni(f.Patroni, PatroniTTL, Soon, func(c patroni.Cluster) string {
		t := c.Timeouts
		if t.TTL >= t.LeastTTL() {
			return ""
		}
		return fmt.Sprintf("the ttl of %s is less than loop_wait and twice retry_timeout, %s, so the leader key may expire while the primary still takes writes", t.TTL, t.LeastTTL())
	}, func(g patroni.Group) string { return g.HowToSet(setting("ttl", g.Clusters[0].Timeouts.LeastTTL())) })
}

func patroniFailsafeOff(f Facts) []Risk {
	return perPatroni(f.Patroni, PatroniFailsafeOff, Advice, func(c patroni.Cluster) string {
		if c.Failsafe || !c.HasFailsafe() {
			return ""
		}
		return "failsafe_mode is off, so the primary may become read-only when etcd is out of reach for longer than retry_timeout"
	}, func(g patroni.Group) string { return g.HowToSet("failsafe_mode=true") })
}
