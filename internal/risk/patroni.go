package risk

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/joiner"
)

// The codes about Patroni.
const (
	PatroniTooOld       Code = "patroni-too-old"
	PatroniRetryTimeout Code = "patroni-retry-timeout"
	PatroniTTL          Code = "patroni-ttl"
	PatroniFailsafeOff  Code = "patroni-failsafe-off"
)

func aboutPatroni(g patroni.Group, code Code, urgency Urgency, remedy string) []Risk {
	return aboutCluster(code, urgency, "Patroni in "+g.String(), remedy)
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
	for _, g := range patroni.GroupBy(append(v.Exposed, v.Paused...), func(c patroni.Cluster) string {
		version, _ := c.Lacks(patroni.LoginFix)
		return fmt.Sprintf("version %s does not log in again to renew its leader key, as this etcd with auth demands, "+
			"so a restart or a crash of one member may demote the primary, also in failsafe_mode", version)
	}) {
		remedy := g.Clusters[0].HowToUpgrade() + ". Until then, pause it before a member restarts: restart --all prints the steps"
		risks = append(risks, aboutPatroni(g, PatroniTooOld, Soon, remedy)...)
	}
	return risks
}

// patroniImpatient: followers wait one to two election timeouts before they elect a new leader.
func patroniImpatient(f Facts) (risks []Risk) {
	var timeout time.Duration
	for _, m := range f.Status.Cluster.Members {
		timeout = max(timeout, f.host(m.ID).ElectionTimeout())
	}
	retry := (3*timeout + time.Second - 1).Truncate(time.Second)
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string {
		if f.Status.Voters < 2 || c.Failsafe || 2*timeout < c.Timeouts.Retry {
			return ""
		}
		return fmt.Sprintf("an election may take %s, twice etcd's election timeout, and use up the retry_timeout of %s, so the loss of etcd's leader may demote the primary", 2*timeout, c.Timeouts.Retry)
	}) {
		var ttl time.Duration
		for _, c := range g.Clusters {
			c.Timeouts.Retry = retry
			ttl = max(ttl, c.Timeouts.TTL, c.Timeouts.LeastTTL())
		}
		remedy := "lower etcd's election timeout, or accept a slower failover of PostgreSQL and, " + g.HowToSet(setting("retry_timeout", retry), setting("ttl", ttl))
		risks = append(risks, aboutPatroni(g, PatroniRetryTimeout, Soon, remedy)...)
	}
	return risks
}

// patroniTTL finds only a Patroni before 3.2.0, because later ones shorten their other timeouts.
func patroniTTL(f Facts) (risks []Risk) {
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string {
		t := c.Timeouts
		if t.TTL >= t.LeastTTL() {
			return ""
		}
		return fmt.Sprintf("the ttl of %s is less than loop_wait and twice retry_timeout, %s, so the leader key may expire while the primary still takes writes", t.TTL, t.LeastTTL())
	}) {
		risks = append(risks, aboutPatroni(g, PatroniTTL, Soon, g.HowToSet(setting("ttl", g.Clusters[0].Timeouts.LeastTTL())))...)
	}
	return risks
}

func patroniFailsafeOff(f Facts) (risks []Risk) {
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string {
		if c.Failsafe || !c.HasFailsafe() {
			return ""
		}
		return "failsafe_mode is off, so the primary may become read-only when etcd is out of reach for longer than retry_timeout"
	}) {
		risks = append(risks, aboutPatroni(g, PatroniFailsafeOff, Advice, g.HowToSet("failsafe_mode=true"))...)
	}
	return risks
}
