package risk

// The rules in this file check the speed of the disks and of the network, and the clocks.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// slowSyncs reports a disk that is consistently slow. The thresholds are far above the 10 ms that etcd recommends,
// because many healthy clusters miss that target. The first threshold is taken from etcd-mixin's alert.
func slowSyncs(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		v := f.HealthSample[m.ID]
		slow := cmp.Or(
			describeSlowness(v.WALSyncs, "WAL fsyncs", 0.512, 1),
			describeSlowness(v.WALSyncs, "WAL fsyncs", 0.128, 50),
			describeSlowness(v.Commits, "database commits", 0.512, 1),
		)
		if slow != "" {
			all = append(all, aboutMember(m, SlowSyncs, Soon, fmt.Sprintf("the disk of %s is slow: since etcd started, %s", incidentMember(m), slow),
				advice.Of("Give etcd a faster or a dedicated disk. To list the disks, run on that host: lsblk")))
		}
	}

	return all
}

// describeSlowness returns a description if more than maxPercent of the durations in h exceed limitSeconds, and ""
// otherwise. limitSeconds should be the upper bound of a bucket.
func describeSlowness(h etcdapi.Histogram, what string, limitSeconds float64, maxPercent int) string {
	const fewest = 20 // a smaller number comes from single stalls, which are reported as incidents
	i := slices.IndexFunc(h.Buckets, func(b etcdapi.Bucket) bool { return b.UpTo >= limitSeconds })
	if i < 0 {
		return ""
	}
	slow := h.Count - h.Buckets[i].Count
	if slow < fewest || slow <= h.Count/100*maxPercent {
		return ""
	}
	return fmt.Sprintf("%d of %d %s took more than %.0f ms", slow, h.Count, what, 1000*limitSeconds)
}

func clocksApart(f Facts) []Risk {
	ahead := slices.Sorted(maps.Values(f.ClockAhead))
	if len(ahead) < 2 {
		return nil
	}

	least, most := ahead[0], ahead[len(ahead)-1]
	apart := most - least
	// If all clocks are off in the same direction, the measurement error of the clock that is closest to this host's
	// adds to the difference. That error is one second plus the duration of the request.
	if least > 0 || most < 0 {
		apart -= time.Second + slices.Max(append(slices.Collect(maps.Values(f.AnswerTime)), 0))
	}

	if apart < time.Second { // etcd warns at the same threshold
		return nil
	}

	median := ahead[len(ahead)/2]
	outliers := f.membersWhere(func(m joiner.Member) bool {
		offset, known := f.ClockAhead[m.ID]
		deviates := len(ahead) == 2 || (offset-median).Abs() >= apart/2
		return known && deviates
	})

	text := fmt.Sprintf("the clocks of the members are at least %s apart, and the clock of %s deviates most", apart.Truncate(time.Second), joinNames(outliers))
	if len(ahead) == 2 {
		text = fmt.Sprintf("the clocks of %s are at least %s apart", joinNames(outliers), apart.Truncate(time.Second))
	}

	return aboutMembers(outliers, ClocksApart, Soon, text,
		advice.Of("Synchronize the clocks of all hosts with NTP. To see whether a host is synchronized, "+
			"run on that host: `timedatectl status`").On(advice.ThoseHosts))
}

// roundTrip returns the usual round-trip time between two members, or 0 if it is unknown. etcd's mean is cumulative, so
// a single pause or a period of packet loss raises it for as long as etcd runs. roundTrip therefore returns the
// smallest of several estimates: the mean and the median on both members, and the sum of the round trips from this host
// to each, which were just measured.
func (f Facts) roundTrip(a, b joiner.ID) time.Duration {
	usual := func(p etcdapi.PeerHealthSample) time.Duration {
		const fewest = 4 // etcd takes a minute for that many probes
		trips := p.RoundTrips
		if trips.Count < fewest {
			return 0
		}
		seconds := min(trips.Sum/float64(trips.Count), 60)
		if i := slices.IndexFunc(p.RoundTripBuckets, func(b etcdapi.Bucket) bool { return b.Count > trips.Count/2 }); i >= 0 {
			seconds = min(seconds, p.RoundTripBuckets[i].UpTo)
		}
		return time.Duration(seconds * float64(time.Second))
	}

	now := cmp.Or(f.RoundTrip[a], f.AnswerTime[a]) + cmp.Or(f.RoundTrip[b], f.AnswerTime[b])
	return min(usual(f.HealthSample[a].Peers[b]), usual(f.HealthSample[b].Peers[a]), now).Round(time.Millisecond)
}

// timeoutsTooShort applies etcd's tuning advice: the heartbeat interval should be at least half a round trip, and the
// election timeout at least ten round trips.
func timeoutsTooShort(f Facts) []Risk {
	var longest time.Duration
	var members []incident.Member
	urgency := Advice
	for _, m := range f.Status.Cluster.Members {
		var trip time.Duration
		for peer := range f.HealthSample {
			trip = max(trip, f.roundTrip(m.ID, peer))
		}
		switch h := f.hostInfoOf(m.ID); {
		case h.ElectionTimeout() > 0 && h.ElectionTimeout() < 10*trip:
			urgency = Soon
		case h.Heartbeat() > 0 && h.Heartbeat() < trip/2:
		default:
			continue
		}
		members = append(members, incidentMember(m))
		longest = max(longest, trip)
	}

	const step, longestHeartbeat = 50, 5000 // etcd accepts no election timeout above 50 s
	heartbeat := min(max((longest.Milliseconds()/step+1)*step, defaultHeartbeat.Milliseconds()), longestHeartbeat)
	return aboutMembers(members, TimeoutsTooShort, urgency,
		fmt.Sprintf("the timeouts of %s are too short for a round trip of %s between members", joinNames(members), longest),
		f.timeoutsAdvice(heartbeat, 10*heartbeat))
}

// timeoutsDiffer compares the timeouts in the host info, which hosts publish even without a secret. It reports nothing
// if settingsDiffer has found the difference in the signed reports, because that rule can name the line to change.
func timeoutsDiffer(f Facts) []Risk {
	if slices.ContainsFunc(settingsDiffer(f), func(r Risk) bool { return r.Code == TimeoutsDiffer }) {
		return nil
	}

	var heartbeats, elections []uint32
	var members []incident.Member
	var texts []string
	orUnknown := func(d time.Duration) string {
		if d == 0 {
			return "unknown"
		}
		return d.String()
	}

	for _, m := range f.Status.Cluster.Members {
		h := f.hostInfoOf(m.ID)
		// No member runs with values that etcd rejects, and the advice must not spread them.
		isRejected := timeoutsClash([]uint32{h.HeartbeatMillis}, []uint32{h.ElectionMillis})
		if !isRejected && (h.HeartbeatMillis > 0 || h.ElectionMillis > 0) {
			members = append(members, incidentMember(m))
			heartbeats = append(heartbeats, h.HeartbeatMillis)
			elections = append(elections, h.ElectionMillis)
			texts = append(texts, fmt.Sprintf("%s has %s and %s", incidentMember(m), orUnknown(h.Heartbeat()), orUnknown(h.ElectionTimeout())))
		}
	}

	if !knownValuesDiffer(heartbeats) && !knownValuesDiffer(elections) {
		return nil
	}

	heartbeat := int64(slices.Max(heartbeats))
	election := int64(slices.Max(elections))
	heartbeat = cmp.Or(heartbeat, election/10)
	return aboutMembers(members, TimeoutsDiffer, Soon,
		"the members have different heartbeat intervals or election timeouts, which causes unnecessary elections: "+strings.Join(texts, ", "),
		f.timeoutsAdvice(heartbeat, max(election, 5*heartbeat))) // etcd requires at least five heartbeat intervals
}

// timeoutsClash applies etcd's minimum of five heartbeats per election timeout across the members, since any may lead. Other
// differences are harmless, such as a longer election timeout that keeps a member from leading. Zero is unknown.
func timeoutsClash(heartbeats, elections []uint32) bool {
	return slices.ContainsFunc(elections, func(election uint32) bool { return election > 0 && election/5 < slices.Max(heartbeats) })
}

func (f Facts) longestElectionTimeout() (longest time.Duration) {
	for _, m := range f.Status.Cluster.Members {
		longest = max(longest, f.hostInfoOf(m.ID).ElectionTimeout())
	}
	return longest
}

// leasesLengthened reports that etcd silently raises the TTL of ordinary leases to its minimum of 1.5 election timeouts.
func leasesLengthened(f Facts) []Risk {
	const ordinaryTTL = 10 * time.Second
	timeout := f.longestElectionTimeout()
	minTTL := (timeout*3/2 + time.Second - 1).Truncate(time.Second)
	if minTTL <= ordinaryTTL {
		return nil
	}

	text := fmt.Sprintf("with an election timeout of %s, etcd lengthens every lease to at least %s, so a dead client keeps its locks for that long",
		timeout, minTTL)
	if slices.ContainsFunc(f.runningPatroni(), func(c patroni.Cluster) bool { return c.Timeouts.TTL < minTTL }) {
		text += ". That exceeds Patroni's ttl, and delays its failover"
	}

	return aboutCluster(LeasesLengthened, Advice, text, advice.Of("Keep election-timeout below two thirds of "+
		"the shortest TTL that your clients use."))
}

func knownValuesDiffer(values []uint32) bool {
	return slices.ContainsFunc(values, func(v uint32) bool { return v != 0 && v != slices.Max(values) })
}

func (f Facts) timeoutsAdvice(heartbeat, election int64) advice.Advice {
	if f.canConfigure() {
		return advice.Of("Run: `%s`",
			advice.Shell(clusterconf.Values{clusterconf.HeartbeatInterval: fmt.Sprint(heartbeat), clusterconf.ElectionTimeout: fmt.Sprint(election)}.SetCommand()))
	}
	set := fmt.Sprintf("Use the same values on all hosts, such as ETCD_HEARTBEAT_INTERVAL=%d and ETCD_ELECTION_TIMEOUT=%d. ", heartbeat, election)
	return advice.Of("%s%s", set, f.restartEachAdvice())
}
