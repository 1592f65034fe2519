package healthlog

import (
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// syncs returns etcd's histogram of some durations, in seconds.
func syncs(all ...float64) (h etcdapi.Histogram) {
	for upTo := 0.001; upTo < 9; upTo *= 2 {
		within := filter.Drop(all, func(s float64) bool { return s > upTo })
		h.Buckets = append(h.Buckets, etcdapi.Bucket{UpTo: upTo, Count: len(within)})
	}
	for _, s := range all {
		h.Count, h.Sum = h.Count+1, h.Sum+s
	}
	return h
}

func TestOneStallAmongThousands(t *testing.T) {
	before := []float64{0.003, 30}
	usual := slices.Concat(before, slices.Repeat([]float64{0.003}, 5000))
	if got := slowSyncs(syncs(before...), syncs(usual...)); got != (incident.Syncs{}) {
		t.Errorf("without a stall: %+v", got)
	}
	got := slowSyncs(syncs(before...), syncs(append(usual, 0.384, 12)...))
	if want := (incident.Syncs{Count: 2, Total: seconds(12.384), Longest: seconds(12)}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// sampleAt returns a sample of a healthy member with two peers, some minutes after its start.
func sampleAt(minute int) sample {
	since := time.Duration(minute) * time.Minute
	return sample{
		Time: noon.Add(since), Cluster: 0xc1, Member: 1, Running: true, Leader: 2, Free: 1 << 30, Spares: []string{"0.tmp@1"},
		Kernel: kernel{Boot: "a", Init: "2", Uptime: since, Process: "7@1", formerOOMKills: -1},
		Etcd: &etcdapi.HealthSample{
			Version: "3.6.16", Started: noon, HasLeader: true, Requests: 1, WALWrites: syncs(), KeepaliveBytes: float64(minute) * 36 * 4 * 20,
			Peers: map[joiner.ID]etcdapi.PeerHealthSample{2: {Connected: true}, 3: {Connected: true}},
		},
	}
}

func TestBetween(t *testing.T) {
	ended := func(r *sample) { r.Running, r.Etcd, r.Kernel.Process = false, nil, "" }
	restarted := func(r *sample) { r.Kernel.Process = "8@2" }
	end := func(want incident.Exit) func(incident.Span) bool {
		return func(s incident.Span) bool { return s.Exit != nil && *s.Exit == want }
	}

	quiet := func(s incident.Span) bool { return !s.IsEventful() && s.Length() == time.Minute }
	for name, c := range map[string]struct {
		change func(*sample)
		holds  func(incident.Span) bool
	}{
		"nothing": {func(*sample) {}, quiet},
		"the clock is set": {func(r *sample) {
			r.Time, r.Etcd.Started = r.Time.Add(time.Hour), r.Etcd.Started.Add(time.Hour)
		}, quiet},
		"one keepalive comes later": {func(r *sample) { r.Etcd.KeepaliveBytes -= 4 * 20 }, quiet},
		"a peer is paused": {func(r *sample) { r.Etcd.KeepaliveBytes -= 6 * 2 * 20 },
			func(s incident.Span) bool { return s.MissedKeepalives == seconds(10) && s.IsSevere() }},
		"a peer is removed":  {func(r *sample) { delete(r.Etcd.Peers, 3); r.Etcd.KeepaliveBytes -= 30 * 2 * 20 }, quiet},
		"an unknown release": {func(r *sample) { r.Etcd.Version, r.Etcd.KeepaliveBytes = "3.9.0", 0 }, quiet},
		"a busy host":        {func(r *sample) { r.Kernel.Queued, r.Kernel.Timeslices = 30*time.Second, 10000 }, quiet},
		"starved": {func(r *sample) { r.Kernel.Queued, r.Kernel.Timeslices = 30*time.Second, 100 },
			func(s incident.Span) bool { return s.Starved.Queued == seconds(30) && s.IsEventful() }},
		"no answer": {func(r *sample) { r.Etcd = nil }, func(s incident.Span) bool { return s.Hung && s.StillHung && s.Exit == nil }},

		"killed":              {ended, end(incident.Exit{Abrupt: true})},
		"killed, and back":    {restarted, end(incident.Exit{Abrupt: true})},
		"stopped":             {func(r *sample) { ended(r); r.Spares = []string{} }, end(incident.Exit{Orderly: true})},
		"restarted":           {func(r *sample) { restarted(r); r.Spares = []string{"0.tmp@2"} }, end(incident.Exit{Orderly: true})},
		"killed at a new log": {func(r *sample) { ended(r); r.Spares = []string{"1.tmp@2"} }, end(incident.Exit{Abrupt: true})},
		"no times of birth":   {func(r *sample) { ended(r); r.Spares = nil }, end(incident.Exit{})},
		"killed during a write": {func(r *sample) { restarted(r); r.Spares, r.walRepaired = []string{"0.tmp@2"}, r.Time.Add(-time.Second) },
			end(incident.Exit{Abrupt: true})},
		"restarted after an earlier repair": {func(r *sample) { restarted(r); r.Spares, r.walRepaired = []string{"0.tmp@2"}, noon },
			end(incident.Exit{Orderly: true})},
		"a power cut": {func(r *sample) { r.Kernel.Boot, r.Kernel.Uptime, r.Kernel.HostOOMKills = "b", 10*time.Second, 1 },
			end(incident.Exit{Abrupt: true, Rebooted: true, Within: incident.Period{From: noon.Add(time.Minute), To: noon.Add(110 * time.Second)}})},
		"a container's own boot ID": {func(r *sample) { r.Kernel.Boot = "b" }, quiet},
		"a container is rebooted":   {func(r *sample) { r.Kernel.Init = "9000" }, end(incident.Exit{Abrupt: true, Rebooted: true})},
		"slow writes":               {func(r *sample) { r.Etcd.WALWrites = syncs(12) }, func(s incident.Span) bool { return s.Syncs.Longest == seconds(12) }},
		"a flood":                   {func(r *sample) { r.Etcd.SlowApplies, r.Etcd.ClientBytes = 50, 1<<30 }, incident.Span.IsEventful},
		"heavy load without harm":   {func(r *sample) { r.Etcd.Requests, r.Etcd.ClientBytes = 1e6, 1<<30 }, quiet},
		"out of memory":             {func(r *sample) { ended(r); r.Kernel.HostOOMKills = 1 }, end(incident.Exit{Abrupt: true, OOMKills: 1})},
		"another cgroup is out of memory": {func(r *sample) { ended(r); r.Kernel.HostOOMKills, r.Kernel.formerOOMKills = 1, 0 },
			end(incident.Exit{Abrupt: true})},
		"the disk fills up": {func(r *sample) { r.Free = 5 }, func(s incident.Span) bool { return s.DiskFull && s.Free == 5 }},
	} {
		now := sampleAt(2)
		c.change(&now)
		if span := (Source{}).spanBetween(sampleAt(1), &now); !c.holds(span) {
			t.Errorf("%s: %+v, end %+v", name, span, span.Exit)
		}
	}
}

func TestLongLossIsReportedTwice(t *testing.T) {
	last, reported := sampleAt(0), []incident.Disconnect{}
	for minute := 1; minute < 10; minute++ {
		now := sampleAt(minute)
		now.Etcd.Peers[3] = etcdapi.PeerHealthSample{Connected: minute >= 8, Disconnects: 1}
		reported, last = append(reported, Source{}.spanBetween(last, &now).Lost...), now
	}
	if want := []incident.Disconnect{{Peer: 3, StillDisconnected: true}, {Peer: 3, Since: noon}}; !slices.Equal(reported, want) {
		t.Errorf("got %+v, want %+v", reported, want)
	}
}

// An initial member may start long after the others have taken their first sample.
func TestKeepalivesOfAPeerThatConnects(t *testing.T) {
	for name, c := range map[string]struct {
		before etcdapi.PeerHealthSample
		want   joiner.Duration
	}{
		"for the first time": {etcdapi.PeerHealthSample{}, 0},
		"again":              {etcdapi.PeerHealthSample{Disconnects: 1}, seconds(10)},
	} {
		t.Run(name, func(t *testing.T) {
			last := sampleAt(1).Etcd
			last.Peers[3] = c.before
			now := sampleAt(2).Etcd
			now.KeepaliveBytes -= 6 * 2 * 20

			if got := missedKeepalives(*last, *now, time.Minute); got != c.want {
				t.Errorf("missed keepalives for %v, want %v", got, c.want)
			}
		})
	}
}

func TestEveryVersionHasAKeepaliveSize(t *testing.T) {
	for _, v := range joiner.SupportedVersions() {
		if v.Major >= 3 && keepaliveSize[v.String()] == 0 {
			t.Errorf("keepaliveSize lacks etcd %s, want an entry", v)
		}
	}
}

func TestKeepalivesOfANewerEtcd(t *testing.T) {
	newest := joiner.NewestVersion()
	last, now := sampleAt(1).Etcd, sampleAt(2).Etcd
	now.Version = newest.Next().String() + ".0-alpha.0"
	const ofOnePeer = 2 * 36 // in a minute, on two streams
	now.KeepaliveBytes = last.KeepaliveBytes + ofOnePeer*keepaliveSize[newest.String()]

	if got, want := missedKeepalives(*last, *now, time.Minute), seconds(60); got != want {
		t.Errorf("etcd %s missed keepalives for %v, want %v", now.Version, got, want)
	}
}

func TestSpanHasOnlyANewVersion(t *testing.T) {
	for version, want := range map[string]string{"3.6.5": "", "3.7.0": "3.7.0"} {
		began := time.Now()
		last := sample{Time: began, Running: true, Etcd: &etcdapi.HealthSample{Version: "3.6.5", Started: began}}
		next := sample{Time: began.Add(time.Minute), Running: true}
		next.Etcd = &etcdapi.HealthSample{Version: version, Started: next.Time}

		if got := (Source{}).spanBetween(last, &next).NewVersion; got != want {
			t.Errorf("after a start of %s, the new version is %q, want %q", version, got, want)
		}
	}
}
