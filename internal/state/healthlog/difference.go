package healthlog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// spanBetween returns the span between two samples of one member. It also sets now.LostSince.
func (s Source) spanBetween(last sample, now *sample) incident.Span {
	span := incident.Span{
		Cluster: now.Cluster,
		Member:  now.Member,
		Name:    s.Policy.Name,
		From:    last.Time, To: now.Time,
		Timeout:    joiner.Duration(s.Timeout),
		Leader:     last.Leader,
		NextLeader: now.Leader,
	}
	if name := s.member(now.Member).Name; name != "" {
		span.Name = name
	}

	elapsed := now.since(last)
	clockWasSet := (span.Length() - elapsed).Abs() > 2*time.Second
	if clockWasSet || span.Length() < 0 {
		span.From = now.Time.Add(-elapsed)
	}

	if last.Etcd != nil {
		span.Peers = slices.DeleteFunc(slices.Sorted(maps.Keys(last.Etcd.Peers)), func(id joiner.ID) bool { return !last.Etcd.Peers[id].Connected })
	}

	span.Voters = s.voterIDs()
	span.Left, span.Joined = voterChanges(last.Voters, now.Voters, span.Peers)
	if hold := s.Cluster.RestartLock; hold != nil {
		span.LockHolder = hold.Member
	}

	span.NoSpace = filter.Drop(now.NoSpace, func(id joiner.ID) bool { return slices.Contains(last.NoSpace, id) })
	span.Disarmed = len(last.NoSpace) > 0 && len(now.NoSpace) == 0

	same := now.sameProcess(last)
	if last.Running && !same {
		span.Exit = exitOf(last, *now)
	}

	full := 0 <= now.Free && now.Free < room.WALFileSize
	worthReporting := last.Free >= room.WALFileSize || span.Exit != nil
	if full && worthReporting {
		span.DiskFull = true
		span.Free = now.Free
	}

	answeredBefore := same && last.Etcd != nil
	switch {
	case answeredBefore && now.Etcd != nil:
		span.Counts = etcdCounts(*last.Etcd, *now.Etcd)
		span.MissedKeepalives = missedKeepalives(*last.Etcd, *now.Etcd, elapsed)
		span.Lost, now.LostSince = s.disconnects(last, *now.Etcd, span.From)
		addKernelCounts(&span.Counts, last.Kernel, now.Kernel, elapsed)
	case answeredBefore:
		span.Hung = true
		span.StillHung = true
		span.Stopped = now.Kernel.Stopped
		span.Failure = now.failure
		if now.portClosed {
			span.Closed = incident.Period{From: now.Time, To: now.Time}
		}
		addKernelCounts(&span.Counts, last.Kernel, now.Kernel, elapsed)
	case now.Etcd != nil: // ignore the counters of a new process: it has just found its first leader, and startup is slow
		span.Started = now.Etcd.Started
		span.Leaderless = !now.Etcd.HasLeader
		if last.Etcd != nil && last.Etcd.Version != now.Etcd.Version {
			span.NewVersion = now.Etcd.Version
		}
	case now.Running && !same: // etcd opens its client port only once it has a quorum
		span.Started = now.processStart()
		span.Hung = true
	}

	return span
}

// exitOf determines how etcd exited between two samples. etcd preallocates a spare WAL file, and deletes it on a clean
// shutdown. So a spare that is still there means that etcd was killed or crashed.
//
// If etcd was killed in the middle of a write, its next start closes the WAL in order to repair it. That replaces the
// spare just as a clean shutdown does, but the repair itself proves the abrupt exit.
func exitOf(last, now sample) *incident.Exit {
	exit := &incident.Exit{Rebooted: !now.sameBoot(last)}
	switch {
	case now.walRepaired.After(last.Time):
		exit.Abrupt = true
	case len(last.Spares) > 0 && now.Spares != nil:
		kept := !slices.ContainsFunc(last.Spares, func(spare string) bool { return !slices.Contains(now.Spares, spare) })
		// etcd alternates between 0.tmp and 1.tmp for its spare, and begins with 0.tmp at each start.
		rolledOver := slices.ContainsFunc(now.Spares, func(spare string) bool {
			fromOldProcess := !now.Running || strings.HasPrefix(spare, "1.tmp")
			return !slices.Contains(last.Spares, spare) && fromOldProcess
		})
		leftNewSpare := rolledOver && !now.Running
		exit.Abrupt = kept || leftNewSpare
		exit.Orderly = !kept && !rolledOver
	}

	switch k := now.Kernel; {
	case exit.Rebooted:
		exit.Within = incident.Period{From: last.Time, To: now.Time.Add(-k.Uptime)}
		if isContainer := exit.Within.Length() < 0; isContainer {
			exit.Within = incident.Period{}
		}
	case k.formerOOMKills >= 0:
		exit.OOMKills = int(k.formerOOMKills - last.Kernel.OOMKills)
	default:
		exit.OOMKills = int(k.HostOOMKills - last.Kernel.HostOOMKills)
	}

	return exit
}

func etcdCounts(last, now etcdapi.HealthSample) incident.Counts {
	c := incident.Counts{
		LeaderChanges:  now.LeaderChanges - last.LeaderChanges,
		Leaderless:     !now.HasLeader,
		LateHeartbeats: now.LateHeartbeats - last.LateHeartbeats,
	}
	c.Syncs = slices.MaxFunc(
		[]incident.Syncs{slowSyncs(last.WALSyncs, now.WALSyncs), slowSyncs(last.WALWrites, now.WALWrites), slowSyncs(last.Commits, now.Commits)},
		func(a, b incident.Syncs) int { return cmp.Compare(a.Total, b.Total) })
	if last.Requests > 0 { // a stored sample may lack these counters
		c.SlowApplies = now.SlowApplies - last.SlowApplies
		c.Failed = now.FailedProposals - last.FailedProposals
		c.Requests = now.Requests - last.Requests
		c.Traffic = now.ClientBytes - last.ClientBytes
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

// slowSync is the duration from which an fsync is slow, in seconds. It is the bound of a histogram bucket.
const slowSync = 0.256

// slowSyncs finds the slow operations between two histograms. It uses the buckets, because a single stall disappears in
// a mean or a percentile. It estimates the longest operation from what remains of the sum after subtracting all faster
// ones.
func slowSyncs(last, now etcdapi.Histogram) (slow incident.Syncs) {
	if len(last.Buckets) != len(now.Buckets) {
		return slow
	}

	rest := now.Sum - last.Sum
	lower := 0.0
	counted := 0
	for i := 0; i <= len(now.Buckets); i++ {
		upTo, upper := now.Count-last.Count, rest+lower
		if i < len(now.Buckets) {
			upTo = now.Buckets[i].Count - last.Buckets[i].Count
			upper = now.Buckets[i].UpTo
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
		lower = upper
		counted = upTo
	}

	return slow
}

// longRoundTrip returns the mean of the new round trips, and whether it is unusually long. It compares with the earlier
// mean instead of a fixed limit, because a link between sites is always slow.
func longRoundTrip(last, now etcdapi.Histogram) (joiner.Duration, bool) {
	if now.Count <= last.Count {
		return 0, false
	}
	trip, usual := (now.Sum-last.Sum)/float64(now.Count-last.Count), last.Sum/float64(max(last.Count, 1))
	return seconds(trip), trip > 0.05+2*usual
}

// etcd has two streams to each peer, and sends a keepalive on each at this interval, even if its disk hangs.
const keepaliveInterval = 5 * time.Second / 3

// keepaliveSize is the number of bytes that etcd counts for one keepalive, for each minor version of the receiver.
var keepaliveSize = map[string]float64{"3.4": 30, "3.5": 30, "3.6": 20, "3.7": 2}

// keepaliveSizeOf assumes the size of the newest supported version for a newer etcd. If that has counted no keepalive
// since its start, it may lack the metric, and all of its peers would seem to be lost.
func keepaliveSizeOf(v etcdapi.HealthSample) (size float64, known bool) {
	release, _ := joiner.ParseRelease(v.Version) // the table has no entry for the zero value
	version := release.Version
	if version.IsNewerThanSupported() && v.KeepaliveBytes > 0 {
		version = joiner.NewestVersion()
	}

	size, known = keepaliveSize[version.String()]
	return size, known
}

// missedKeepalives returns for how long no keepalives arrived, summed over all peers. It compares the keepalive bytes
// that were received with those expected in the elapsed time.
func missedKeepalives(last, now etcdapi.HealthSample, elapsed time.Duration) joiner.Duration {
	size, known := keepaliveSizeOf(now)
	if !known {
		return 0
	}

	var peers time.Duration
	for id, peer := range last.Peers {
		later, listed := now.Peers[id]
		// A peer that connects for the first time was not lost, so its absence would be blamed on another peer.
		hasReconnected := peer.Disconnects > 0 && later.Connected
		wasConnected := peer.Connected || hasReconnected
		if listed && wasConnected {
			peers++
		}
	}

	heard := time.Duration((now.KeepaliveBytes - last.KeepaliveBytes) / size / 2 * float64(keepaliveInterval))
	missed := peers*elapsed - heard
	if missed <= peers*keepaliveInterval+time.Second { // a sample may fall anywhere between two keepalives
		return 0
	}

	return joiner.Duration(missed.Round(time.Second))
}

// disconnects returns the peers that have disconnected or reconnected since the last sample, and the time at which each
// peer that is still disconnected lost its connection. A peer that is down for days thus appears in only two spans.
func (s Source) disconnects(last sample, now etcdapi.HealthSample, from time.Time) (lost []incident.Disconnect, since map[joiner.ID]time.Time) {
	since = map[joiner.ID]time.Time{}
	for _, id := range slices.Sorted(maps.Keys(now.Peers)) {
		peer, m := now.Peers[id], s.member(id)
		began, known := last.LostSince[id]
		broke := peer.Disconnects > last.Etcd.Peers[id].Disconnects
		reconnected := known && peer.Connected
		if broke || reconnected {
			lost = append(lost, incident.Disconnect{Peer: id, Name: m.Name, Since: began, StillDisconnected: !peer.Connected, Refused: m.Health.Refused})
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
	// Cap each wait at the elapsed time. The kernel adds up throttling over all processors, and waits over all threads.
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
	// Count waits for a processor only if they are long on average. On a busy host, thousands of short waits add up to
	// as much as one long wait, but do no harm.
	queued := now.Queued - last.Queued
	timeslices := max(now.Timeslices-last.Timeslices, 1)
	if queued/time.Duration(timeslices) >= 20*time.Millisecond {
		c.Starved.Queued = notable(queued)
	}

	if throttled := now.Throttled - last.Throttled; throttled >= 4*(now.Ran-last.Ran) {
		c.Starved.Throttled = notable(throttled)
	}
}

// baseline holds the rates per second of some counters during the latest spans in which nothing unusual happened. What
// a host shows every day, such as 2% of steal time, is no evidence of a fault.
type baseline struct {
	Unanswered []float64 `json:"unanswered,omitempty"`
	IOWait     []float64 `json:"io_wait,omitempty"`
	Stolen     []float64 `json:"stolen,omitempty"`
	Memory     []float64 `json:"memory,omitempty"`
	Requests   []float64 `json:"requests,omitempty"`
	Traffic    []float64 `json:"traffic,omitempty"`
}

// baselineSinceBoot returns an initial baseline from the average rates since the host booted.
func baselineSinceBoot(k kernel) baseline {
	rate := func(d time.Duration) []float64 { return []float64{float64(d) / max(k.Uptime.Seconds(), 1)} }
	return baseline{IOWait: rate(k.IOWait), Stolen: rate(k.Stolen), Memory: rate(k.Memory)}
}

// subtract reduces the counters of a span by twice their median rate, so that only what is far above the baseline
// remains. It returns a new baseline that includes the rates of this span.
func (b baseline) subtract(span *incident.Span) baseline {
	seconds := max(span.Length().Seconds(), 1)
	return baseline{
		subtract(&span.Unanswered, b.Unanswered, seconds), subtract(&span.IOWait, b.IOWait, seconds),
		subtract(&span.Starved.Stolen, b.Stolen, seconds), subtract(&span.Starved.Memory, b.Memory, seconds),
		subtract(&span.Requests, b.Requests, seconds), subtract(&span.Traffic, b.Traffic, seconds),
	}
}

func subtract[T ~int | ~int64](value *T, rates []float64, seconds float64) []float64 {
	rate := float64(*value) / seconds
	if len(rates) > 0 {
		median := slices.Sorted(slices.Values(rates))[len(rates)/2]
		*value = max(*value-T(2*median*seconds), 0)
	}
	return append(slices.Clone(rates[max(len(rates)-maxQuiet+1, 0):]), rate)
}
