package risk

// These rules are about the speed of the disks and the network, and about the clocks.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// slowSyncs finds a disk that is slow as a rule. The limits are far above etcd's advice of 10 ms, which many
// sound clusters miss: the first is that of etcd-mixin's alert.
func slowSyncs(f Facts) (all []Risk) {
	for _, m := range f.Status.Cluster.Members {
		v := f.Vitals[m.ID]
		slow := cmp.Or(tooSlow(v.WALSyncs, "syncs of the log", 0.512, 1), tooSlow(v.WALSyncs, "syncs of the log", 0.128, 50), tooSlow(v.Commits, "commits of the database", 0.512, 1))
		if slow != "" {
			all = append(all, aboutMember(m, SlowSyncs, Soon, fmt.Sprintf("the disk of %s is slow: since etcd started, %s", named(m), slow),
				"Give etcd a faster disk, or one of its own. To list the disks, run there: lsblk"))
		}
	}
	return all
}

// tooSlow returns "" unless more than a percentage of the durations are above the limit of a bucket.
func tooSlow(h etcdapi.Histogram, what string, seconds float64, percent int) string {
	const fewest = 20 // fewer come from single stalls, which are incidents
	i := slices.IndexFunc(h.Buckets, func(b etcdapi.Bucket) bool { return b.UpTo >= seconds })
	if i < 0 {
		return ""
	}
	slow := h.Count - h.Buckets[i].Count
	if slow < fewest || slow <= h.Count/100*percent {
		return ""
	}
	return fmt.Sprintf("%d of %d %s took more than %.0f ms", slow, h.Count, what, 1000*seconds)
}

func clocksApart(f Facts) []Risk {
	ahead := slices.Sorted(maps.Values(f.ClockAhead))
	if len(ahead) < 2 {
		return nil
	}
	least, most := ahead[0], ahead[len(ahead)-1]
	apart := most - least
	if least > 0 || most < 0 { // then the error of the nearer reading, a second and its request, adds to the difference
		apart -= time.Second + slices.Max(append(slices.Collect(maps.Values(f.AnswerTime)), 0))
	}
	if apart < time.Second { // from there on etcd warns, too
		return nil
	}
	median := ahead[len(ahead)/2]
	odd := f.members(func(m joiner.Member) bool {
		own, known := f.ClockAhead[m.ID]
		return known && (len(ahead) == 2 || (own-median).Abs() >= apart/2)
	})
	text := fmt.Sprintf("the clocks of the members are at least %s apart, and most off is that of %s", apart.Truncate(time.Second), names(odd))
	if len(ahead) == 2 {
		text = fmt.Sprintf("the clocks of %s are at least %s apart", names(odd), apart.Truncate(time.Second))
	}
	return about(odd, ClocksApart, Soon, text, "Synchronize the clocks of all hosts, by NTP. To see whether a host does that, run there: timedatectl status")
}

// roundTrip returns what the link between two members usually takes, or 0 if that is unknown. A pause or packet
// loss raises etcd's mean for as long as etcd runs. So its median must agree, on both members, and so must the way
// through this host, which was measured just now.
func (f Facts) roundTrip(a, b joiner.ID) time.Duration {
	usual := func(p etcdapi.PeerVitals) time.Duration {
		const fewest = 4 // a minute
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
	return min(usual(f.Vitals[a].Peers[b]), usual(f.Vitals[b].Peers[a]), now).Round(time.Millisecond)
}

// timeoutsTooShort follows etcd's advice: a heartbeat of at least half a round trip, and an election timeout of ten.
func timeoutsTooShort(f Facts) []Risk {
	var longest time.Duration
	var members []incident.Member
	urgency := Advice
	for _, m := range f.Status.Cluster.Members {
		var trip time.Duration
		for peer := range f.Vitals {
			trip = max(trip, f.roundTrip(m.ID, peer))
		}
		switch h := f.host(m.ID); {
		case h.ElectionTimeout() > 0 && h.ElectionTimeout() < 10*trip:
			urgency = Soon
		case h.Heartbeat() > 0 && h.Heartbeat() < trip/2:
		default:
			continue
		}
		members, longest = append(members, named(m)), max(longest, trip)
	}
	const step, longestHeartbeat = 50, 5000 // etcd accepts no election timeout above 50 s
	heartbeat := min(max((longest.Milliseconds()/step+1)*step, defaultHeartbeat.Milliseconds()), longestHeartbeat)
	return about(members, TimeoutsTooShort, urgency, fmt.Sprintf("the timeouts of %s are too short for a round trip of %s between members", names(members), longest),
		f.setTimeouts(heartbeat, 10*heartbeat))
}

func timeoutsDiffer(f Facts) []Risk {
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
		if h := f.host(m.ID); h.HeartbeatMillis > 0 || h.ElectionMillis > 0 {
			members, heartbeats, elections = append(members, named(m)), append(heartbeats, h.HeartbeatMillis), append(elections, h.ElectionMillis)
			texts = append(texts, fmt.Sprintf("%s has %s and %s", named(m), orUnknown(h.Heartbeat()), orUnknown(h.ElectionTimeout())))
		}
	}
	if !knownDiffer(heartbeats) && !knownDiffer(elections) {
		return nil
	}
	heartbeat, election := int64(slices.Max(heartbeats)), int64(slices.Max(elections))
	heartbeat = cmp.Or(heartbeat, election/10)
	return about(members, TimeoutsDiffer, Soon, "heartbeat and election timeout differ, which causes needless elections: "+strings.Join(texts, ", "),
		f.setTimeouts(heartbeat, max(election, 5*heartbeat))) // etcd demands five
}

func knownDiffer(values []uint32) bool {
	return slices.ContainsFunc(values, func(v uint32) bool { return v != 0 && v != slices.Max(values) })
}

func (f Facts) setTimeouts(heartbeat, election int64) string {
	set := fmt.Sprintf("Give etcd the same on all hosts, such as ETCD_HEARTBEAT_INTERVAL=%d and ETCD_ELECTION_TIMEOUT=%d. ", heartbeat, election)
	return set + f.restartEach()
}
