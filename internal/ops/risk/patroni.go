package risk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The codes of the risks that concern Patroni.
const (
	PatroniNoLeader     Code = "patroni-no-leader"
	PatroniPaused       Code = "patroni-paused"
	PatroniUnread       Code = "patroni-unread"
	PatroniTooOld       Code = "patroni-too-old"
	PatroniRetryTimeout Code = "patroni-retry-timeout"
	PatroniTTL          Code = "patroni-ttl"
	PatroniFailsafeOff  Code = "patroni-failsafe-off"
)

// patroniAPI is the part of etcdapi.API that is needed to find Patroni's keys.
type patroniAPI interface {
	patroni.Store
	V2Data(ctx context.Context, cluster joiner.ID) joiner.V2Data
}

// readPatroni reads Patroni's keys. The search for them may be incomplete on a large or slow etcd. That is reported
// only if etcd denied access, or if this host or the keys show that Patroni is in use, so that a cluster without
// Patroni gets no finding.
func (g *gathering) readPatroni(ctx context.Context, api patroniAPI, root string, s joiner.Status) {
	local := patroni.LocalDirs(root)
	if len(local) > 0 { // this reason remains if there is no quorum, or if Gather times out
		g.add(func(f *Facts) { f.PatroniUnread = "too few etcd members answered in time" })
	}

	if !s.Quorum {
		return
	}

	var found patroni.Found
	var err error
	if s.Cluster.API == "v3" {
		found, err = patroni.Read(ctx, api, s.Cluster.ID)
	}

	clusters := patroni.Locate(root, found.Clusters)
	unread := ""
	mayMissClusters := found.Partial && len(local)+len(clusters) > 0
	if etcdapi.IsDenied(err) || mayMissClusters {
		unread = cmp.Or(err, errors.New("etcd has too many keys and leases to search them all")).Error()
	}

	g.add(func(f *Facts) { f.Patroni, f.PatroniUnread = clusters, unread })
	if len(clusters) > 0 && s.Self != 0 {
		reboots := scheduledReboots(root)
		g.add(func(f *Facts) { f.Reboots = reboots })
	}

	if s.Cluster.Version.HasV2() && patroni.UsesV2(api.V2Data(ctx, s.Cluster.ID).Keys, local, clusters) {
		g.add(func(f *Facts) {
			f.PatroniUnread = "Patroni seems to use the v2 API (the section etcd instead of etcd3 in its configuration), " +
				"which doctor cannot read and etcd 3.6 does not support"
		})
	}
}

func (g *gathering) readElections(ctx context.Context, store elections.Store, root string) {
	held, _ := elections.Pending(ctx, store, root) // without them, patroniLeaderless refers to status
	g.add(func(f *Facts) { f.HeldElections = held })
}

func patroniUnread(f Facts) []Risk {
	if f.PatroniUnread == "" {
		return nil
	}
	return aboutCluster(PatroniUnread, Advice, "Patroni's keys cannot be read, so this report may miss a failover, a pause or a lost leader key: "+f.PatroniUnread,
		advice.Of("on a Patroni node, run this with FILE replaced by its configuration file: "+
			"`patronictl -c FILE list; patronictl -c FILE history`"))
}

// runningPatroni returns the clusters that have a node. The settings of the others have no effect.
func (f Facts) runningPatroni() []patroni.Cluster {
	return filter.Keep(f.Patroni, func(c patroni.Cluster) bool { return c.HasNodes() })
}

// patroniWithoutNodes reports the clusters in which the keys of all nodes have expired. A cluster that was shut down for
// good leaves the same keys, so this is only advice, unless one of its nodes is running on this host.
func patroniWithoutNodes(f Facts) []Risk {
	var lockedOut, unknown []patroni.Cluster
	for _, c := range f.Patroni {
		switch {
		case c.HasNodes():
		case c.Local.Node != nil:
			lockedOut = append(lockedOut, c)
		default:
			unknown = append(unknown, c)
		}
	}

	because := func(reason string) func(patroni.Cluster) string {
		return func(c patroni.Cluster) string {
			text := "no node holds the leader key or is registered in etcd, so PostgreSQL may have no primary. " + reason
			if c.Paused {
				text += ". The cluster is also paused, so Patroni promotes no node until it is resumed"
			}
			return text
		}
	}

	readLog := advice.Of("on its nodes, check that Patroni is running and can use etcd: " +
		"`journalctl -u '*patroni*' -n 50`").On(advice.ThoseHosts)
	return slices.Concat(
		perPatroni(lockedOut, PatroniNoLeader, Now, because("Patroni is running on this host, so it probably cannot use etcd"),
			func(patroni.Group) Remedy { return Remedy{readLog} }),
		perPatroni(unknown, PatroniNoLeader, Advice, because("Either Patroni is stopped on all nodes, or it cannot use etcd"),
			func(g patroni.Group) Remedy {
				return joinSteps(readLog, advice.Of("to delete the keys of a cluster that no longer exists, %s",
					g.HowToRun("remove")))
			}),
	)
}

func heldElection(e patroni.Election) []Risk {
	text := "Patroni in " + e.Cluster.Dir + ": no node holds the leader key, because a restore or recovery has held the election: " + e.Reason
	texts, command := e.Advice()
	if command != "" {
		texts = append(texts, patroni.CommandIndent+command)
	}

	var sentences []advice.Advice
	for _, text := range texts {
		if line, isCommand := strings.CutPrefix(text, patroni.CommandIndent); isCommand { // it belongs to its condition
			last := len(sentences) - 1
			sentences[last] = advice.Of("%s %s", sentences[last], advice.Line(line).If(advice.AsStated))
		} else {
			sentences = append(sentences, advice.Text(text))
		}
	}
	return aboutCluster(PatroniNoLeader, Now, format.Printable(text), joinSteps(sentences...)...)
}

func patroniLeaderless(f Facts) []Risk {
	var held []Risk
	var unexplained []patroni.Cluster
	for _, c := range f.runningPatroni() {
		i := slices.IndexFunc(f.HeldElections, func(e patroni.Election) bool { return e.Cluster.Dir == c.Dir })
		switch {
		case !c.Leaderless:
		case i >= 0:
			held = append(held, heldElection(f.HeldElections[i])...)
		default:
			unexplained = append(unexplained, c)
		}
	}

	risks := perPatroni(unexplained, PatroniNoLeader, Now, func(c patroni.Cluster) string {
		if c.Paused { // during a pause, the primary keeps running even if its Patroni has stopped
			return "no node holds the leader key, and Patroni promotes no node while it is paused, so PostgreSQL may have no primary"
		}
		return "no node holds the leader key, so PostgreSQL has no primary, unless a failover is just completing"
	}, func(g patroni.Group) Remedy {
		return Remedy{advice.Of("check Patroni's log to see why no node takes over, "+
			"or elastic-etcd status after a restore or a recovery. To see the state and lag of the nodes, %s",
			g.HowToRun("list"))}
	})

	return slices.Concat(held, risks, patroniWithoutNodes(f))
}

func patroniPaused(f Facts) []Risk {
	return perPatroni(f.runningPatroni(), PatroniPaused, Soon, func(c patroni.Cluster) string {
		if !c.Paused {
			return ""
		}
		text := "it is paused (maintenance mode), so it does not fail over"
		if version, old := c.Lacks(patroni.LoginFix); old && f.Status.Auth != joiner.AuthOff {
			text += fmt.Sprintf(". If etcd was restarted or auth was enabled during the pause, version %s needs a restart on each node before it is resumed", version)
		}
		return text
	}, func(g patroni.Group) Remedy {
		return Remedy{advice.Of("once your maintenance and any rolling operation of elastic-etcd are over, %s",
			g.HowToRun("resume --wait"))}
	})
}

// perPatroni returns one risk for each group of clusters with the same text. It skips the clusters whose text is empty.
func perPatroni(clusters []patroni.Cluster, code Code, urgency Urgency, text func(patroni.Cluster) string, remedy func(patroni.Group) Remedy) (risks []Risk) {
	for _, g := range patroni.GroupBy(clusters, text) {
		risks = append(risks, aboutCluster(code, urgency, "Patroni in "+g.String(), remedy(g)...)...)
	}
	return risks
}

func formatSetting(name string, d time.Duration) string {
	return fmt.Sprintf("%s=%d", name, d/time.Second)
}

// patroniTooOld reports Patroni versions that do not work reliably with this etcd. It includes paused clusters, because
// they will be resumed.
func patroniTooOld(f Facts) (risks []Risk) {
	if f.Status.Auth == "" {
		return nil
	}

	v := patroni.Judge(f.Patroni, patroni.Change{Auth: f.Status.Auth == joiner.AuthOn, Running: patroni.Releases(f.Status.Cluster.Members)})
	for _, o := range v.Obstacles {
		risks = append(risks, aboutCluster(PatroniTooOld, Soon, o.Harm(), advice.Text(o.Remedy()))...)
	}

	return append(risks, perPatroni(v.NeedPause(), PatroniTooOld, Soon, func(c patroni.Cluster) string {
		version, _ := c.Lacks(patroni.LoginFix)
		return fmt.Sprintf("version %s does not log in again to renew its leader key, which this etcd version requires when auth is on, "+
			"so a restart or a crash of one member may demote the primary, even with failsafe_mode", version)
	}, func(g patroni.Group) Remedy {
		return Remedy{advice.Of("%s. Until then, pause Patroni before you restart a member or reboot its host. "+
			"To see the steps, run: `elastic-etcd status --can-stop`", g.Clusters[0].HowToUpgrade())}
	})...)
}

// patroniRetryTimeout reports a retry_timeout that one etcd election can use up. Followers wait for one to two election
// timeouts before they elect a new leader.
func patroniRetryTimeout(f Facts) []Risk {
	timeout := f.longestElectionTimeout()
	retry := (3*timeout + time.Second - 1).Truncate(time.Second)
	return perPatroni(f.runningPatroni(), PatroniRetryTimeout, Soon, func(c patroni.Cluster) string {
		if f.Status.Voters < 2 || c.Failsafe || 2*timeout < c.Timeouts.Retry {
			return ""
		}
		return fmt.Sprintf("an etcd election may take %s (twice the election timeout), which uses up the retry_timeout of %s, "+
			"so Patroni may demote the primary when etcd loses its leader", 2*timeout, c.Timeouts.Retry)
	}, func(g patroni.Group) Remedy {
		var ttl time.Duration
		for _, c := range g.Clusters {
			c.Timeouts.Retry = retry
			ttl = max(ttl, c.Timeouts.TTL, c.Timeouts.MinTTL())
		}
		return Remedy{advice.Of("lower etcd's election timeout, or raise Patroni's timeouts, "+
			"which makes a PostgreSQL failover slower. To raise them, %s",
			g.HowToSet(formatSetting("retry_timeout", retry), formatSetting("ttl", ttl)))}
	})
}

// patroniTTL reports a ttl that is too short for the other timeouts. That happens only before Patroni 3.2.0, because
// later versions shorten the other timeouts to fit.
func patroniTTL(f Facts) []Risk {
	return perPatroni(f.runningPatroni(), PatroniTTL, Soon, func(c patroni.Cluster) string {
		t := c.Timeouts
		if t.TTL >= t.MinTTL() {
			return ""
		}
		return fmt.Sprintf("the ttl of %s is less than loop_wait plus twice retry_timeout (%s), "+
			"so the leader key may expire while the primary still accepts writes", t.TTL, t.MinTTL())
	}, func(g patroni.Group) Remedy {
		return Remedy{g.HowToSet(formatSetting("ttl", g.Clusters[0].Timeouts.MinTTL()))}
	})
}

func patroniFailsafeOff(f Facts) []Risk {
	return perPatroni(f.runningPatroni(), PatroniFailsafeOff, Advice, func(c patroni.Cluster) string {
		if c.Failsafe || !c.HasFailsafe() {
			return ""
		}
		return "failsafe_mode is off, so the primary may become read-only when etcd is unreachable for longer than retry_timeout"
	}, func(g patroni.Group) Remedy { return Remedy{g.HowToSet("failsafe_mode=true")} })
}
