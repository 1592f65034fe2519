package healthlog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// walFile is the size of a file of etcd's log. etcd ends if it has no room for the next.
const walFile = 64_000_000

// between returns what has happened between two readings of one member, and completes the later one.
func (s Source) between(last reading, now *reading) incident.Span {
	span := incident.Span{
		Cluster: now.Cluster, Member: now.Member, Name: s.Policy.Name, Period: incident.Period{From: last.Time, To: now.Time},
		Timeout: joiner.Duration(s.Timeout), Leader: last.Leader, NextLeader: now.Leader,
	}
	if name := s.member(now.Member).Name; name != "" {
		span.Name = name
	}
	elapsed := now.since(last)
	if clockWasSet := (span.Length() - elapsed).Abs() > 2*time.Second; clockWasSet || span.Length() < 0 {
		span.From = now.Time.Add(-elapsed)
	}
	if last.Etcd != nil {
		span.Peers = slices.DeleteFunc(slices.Sorted(maps.Keys(last.Etcd.Peers)), func(id joiner.ID) bool { return !last.Etcd.Peers[id].Connected })
	}
	span.Voters = s.voterIDs()
	span.Left, span.Joined = voterChanges(last.Voters, now.Voters, span.Peers)
	if hold := s.Cluster.Hold; hold != nil {
		span.Held = hold.Member
	}
	span.NoSpace = slices.DeleteFunc(slices.Clone(now.NoSpace), func(id joiner.ID) bool { return slices.Contains(last.NoSpace, id) })
	span.Disarmed = len(last.NoSpace) > 0 && len(now.NoSpace) == 0

	same := now.sameProcess(last)
	if last.Running && !same {
		span.End = endOf(last, *now)
	}
	if full := 0 <= now.Free && now.Free < walFile; full && (last.Free >= walFile || span.End != nil) {
		span.DiskFull, span.Free = true, now.Free
	}
	switch answeredBefore := same && last.Etcd != nil; {
	case answeredBefore && now.Etcd != nil:
		span.Counts = etcdCounts(*last.Etcd, *now.Etcd)
		span.Unheard = unheard(*last.Etcd, *now.Etcd, elapsed)
		span.Lost, now.LostSince = s.losses(last, *now.Etcd, span.From)
		addKernelCounts(&span.Counts, last.Kernel, now.Kernel, elapsed)
	case answeredBefore:
		span.Hung, span.Open, span.Stopped, span.Failure = true, true, now.Kernel.Stopped, now.failure
		if now.closed {
			span.Closed = incident.Period{From: now.Time, To: now.Time}
		}
		addKernelCounts(&span.Counts, last.Kernel, now.Kernel, elapsed)
	case now.Etcd != nil: // its counters include its start, when it finds its first leader and all is slow
		span.Started, span.Leaderless = now.Etcd.Started, !now.Etcd.HasLeader
	case now.Running && !same: // etcd opens its client port only once it has a quorum
		span.Started, span.Hung = now.processStart(), true
	}
	return span
}

func endOf(last, now reading) *incident.End {
	end := &incident.End{Rebooted: !now.sameBoot(last)}
	if len(last.Spares) > 0 && now.Spares != nil {
		kept := !slices.ContainsFunc(last.Spares, func(spare string) bool { return !slices.Contains(now.Spares, spare) })
		// etcd takes the other name for its next spare, and begins with 0.tmp at each start.
		rolledOver := slices.ContainsFunc(now.Spares, func(spare string) bool {
			return !slices.Contains(last.Spares, spare) && (!now.Running || strings.HasPrefix(spare, "1.tmp"))
		})
		end.Abrupt = kept || rolledOver && !now.Running
		end.Orderly = !kept && !rolledOver
	}
	switch k := now.Kernel; {
	case end.Rebooted:
		end.Within = incident.Period{From: last.Time, To: now.Time.Add(-k.Uptime)}
		if isContainer := end.Within.Length() < 0; isContainer {
			end.Within = incident.Period{}
		}
	case k.formerOOMKills >= 0:
		end.OOMKills = int(k.formerOOMKills - last.Kernel.OOMKills)
	default:
		end.OOMKills = int(k.HostOOMKills - last.Kernel.HostOOMKills)
	}
	return end
}

func etcdCounts(last, now etcdapi.Vitals) incident.Counts {
	c := incident.Counts{
		LeaderChanges:  now.LeaderChanges - last.LeaderChanges,
		Leaderless:     !now.HasLeader,
		LateHeartbeats: now.LateHeartbeats - last.LateHeartbeats,
	}
	c.Syncs = slices.MaxFunc(
		[]incident.Syncs{slowOnes(last.WALSyncs, now.WALSyncs), slowOnes(last.WALWrites, now.WALWrites), slowOnes(last.Commits, now.Commits)},
		func(a, b incident.Syncs) int { return cmp.Compare(a.Total, b.Total) })
	if last.Requests > 0 { // the first releases did not store these counters
		c.SlowApplies, c.Failed = now.SlowApplies-last.SlowApplies, now.FailedProposals-last.FailedProposals
		c.Requests, c.Traffic = now.Requests-last.Requests, now.ClientBytes-last.ClientBytes
	}
	if now.Defrags.Count > last.Defrags.Count {
		c.Defrag = max(seconds(now.Defrags.Sum-last.Defrags.Sum), joiner.Duration(time.Millisecond))
	}
	for id, peer := range now.Peers {
		if trip, long := longRoundTrip(last.Peers[id].RoundTrips, peer.RoundTrips); long {
			if c.RoundTrips == nil {
				c.RoundTrips = map[joiner.ID]joiner.Duration{}
			}
			c.RoundTrips[id] = trip
		}
	}
	return c
}

func seconds(s float64) joiner.Duration {
	return joiner.Duration(time.Duration(min(max(s, 0), 1e9) * float64(time.Second)).Round(time.Millisecond))
}

// slowSync is the limit of a bucket, in seconds.
const slowSync = 0.256

// slowOnes finds the slow syncs by their buckets: one stall vanishes in a mean or a percentile. The
// length of the longest is what the sum leaves for it.
func slowOnes(last, now etcdapi.Histogram) (slow incident.Syncs) {
	if len(last.Buckets) != len(now.Buckets) {
		return slow
	}
	rest, lower, counted := now.Sum-last.Sum, 0.0, 0
	for i := 0; i <= len(now.Buckets); i++ {
		upTo, upper := now.Count-last.Count, rest+lower
		if i < len(now.Buckets) {
			upTo, upper = now.Buckets[i].Count-last.Buckets[i].Count, now.Buckets[i].UpTo
		}
		if n := upTo - counted; n > 0 {
			each := (lower + upper) / 2
			if upTo == now.Count-last.Count {
				each = min(max(rest/float64(n), lower), upper)
			}
			rest -= each * float64(n)
			if lower >= slowSync {
				slow = incident.Syncs{Count: slow.Count + n, Total: slow.Total + seconds(each*float64(n)), Longest: seconds(each)}
			}
		}
		lower, counted = upper, upTo
	}
	return slow
}

// longRoundTrip compares the new samples with the earlier ones, because a link between sites is always slow.
func longRoundTrip(last, now etcdapi.Histogram) (joiner.Duration, bool) {
	if now.Count <= last.Count {
		return 0, false
	}
	trip, usual := (now.Sum-last.Sum)/float64(now.Count-last.Count), last.Sum/float64(max(last.Count, 1))
	return seconds(trip), trip > 0.05+2*usual
}

// etcd keeps two streams to each peer, and sends a keepalive on each at this interval, whatever its disk does.
const keepaliveInterval = 5 * time.Second / 3

// keepaliveSize is in bytes, by the minor version of the receiver.
var keepaliveSize = map[string]float64{"3.4": 30, "3.5": 30, "3.6": 20, "3.7": 2}

func unheard(last, now etcdapi.Vitals, elapsed time.Duration) joiner.Duration {
	size, known := keepaliveSize[now.Version[:max(strings.LastIndexByte(now.Version, '.'), 0)]]
	if !known {
		return 0
	}
	var peers time.Duration
	for id, peer := range last.Peers {
		if later, listed := now.Peers[id]; listed && (peer.Connected || later.Connected) {
			peers++
		}
	}
	heard := time.Duration((now.KeepaliveBytes - last.KeepaliveBytes) / size / 2 * float64(keepaliveInterval))
	missed := peers*elapsed - heard
	if missed <= peers*keepaliveInterval+time.Second { // the readings lie anywhere between two keepalives
		return 0
	}
	return joiner.Duration(missed.Round(time.Second))
}

// losses returns the peers that were lost or have come back, and those that stay lost. A peer that is down
// for days is reported twice.
func (s Source) losses(last reading, now etcdapi.Vitals, from time.Time) (lost []incident.Loss, since map[joiner.ID]time.Time) {
	since = map[joiner.ID]time.Time{}
	for _, id := range slices.Sorted(maps.Keys(now.Peers)) {
		peer, m := now.Peers[id], s.member(id)
		began, known := last.LostSince[id]
		broke := peer.Disconnects > last.Etcd.Peers[id].Disconnects
		if broke || known && peer.Connected {
			lost = append(lost, incident.Loss{Peer: id, Name: m.Name, Since: began, Still: !peer.Connected, Refused: m.Health.Refused})
		}
		switch {
		case peer.Connected:
		case known:
			since[id] = began
		case broke:
			since[id] = from
		}
	}
	return lost, since
}

func addKernelCounts(c *incident.Counts, last, now kernel, elapsed time.Duration) {
	// A limit counts for each processor, and several threads wait at once.
	notable := func(d time.Duration) joiner.Duration {
		if d < time.Second/2 {
			return 0
		}
		return joiner.Duration(min(d, elapsed).Round(100 * time.Millisecond))
	}
	c.Unanswered = int(max(now.Unanswered-last.Unanswered, 0))
	c.NoPressure = now.NoPressure
	c.IOWait = notable(max(now.IOWait-last.IOWait, now.DiskBusy-last.DiskBusy))
	c.Starved.Stolen, c.Starved.Memory = notable(now.Stolen-last.Stolen), notable(now.Memory-last.Memory)
	// On a busy host, thousands of short waits add up to as much as one long one, and do no harm.
	queued, turns := now.Queued-last.Queued, max(now.Turns-last.Turns, 1)
	if queued/time.Duration(turns) >= 20*time.Millisecond {
		c.Starved.Queued = notable(queued)
	}
	if throttled := now.Throttled - last.Throttled; throttled >= 4*(now.Ran-last.Ran) {
		c.Starved.Throttled = notable(throttled)
	}
}
