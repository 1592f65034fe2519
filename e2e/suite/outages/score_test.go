package outages

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

const (
	// longGap is the length from which doctor must report a gap as an outage.
	longGap = 5 * time.Second
	// writerResolution allows for the writers' interval, their reconnection, and the delays of a busy machine.
	writerResolution = 1500 * time.Millisecond
	// recoveryTime is how long after the end of a fault a gap may still be due to it, for example because a returning
	// member causes an election.
	recoveryTime = 3 * time.Second
)

// injectedFault is a fault that the test has injected.
type injectedFault struct {
	period
	cause   string
	members []string
}

// reportedOutage is an entry of outages in doctor's JSON.
type reportedOutage struct {
	From, To        time.Time
	Ongoing         bool
	Seconds         *float64
	MinSeconds      float64  `json:"min_seconds"`
	MaxSeconds      *float64 `json:"max_seconds"`
	Causes, Members []string
	Summary         string
}

func (o reportedOutage) String() string {
	length := fmt.Sprintf("at least %.1fs", o.MinSeconds)
	if o.MaxSeconds != nil {
		length += fmt.Sprintf(", at most %.1fs", *o.MaxSeconds)
	}
	if o.Seconds != nil {
		length += fmt.Sprintf(", stated as %.1fs", *o.Seconds)
	}
	return fmt.Sprintf("within %v, %s, %v on %v: %s", period{o.From, o.To}, length, o.Causes, o.Members, o.Summary)
}

// fits reports whether the gap overlaps the time window of the outage by at least the outage's minimum length.
func (o reportedOutage) fits(gap period) bool {
	window := period{o.From, o.To}
	if o.Ongoing {
		window.to = gap.to
	}
	shared := window.widened(writerResolution).overlap(gap)
	return shared > 0 && o.MinSeconds <= (shared+writerResolution).Seconds()
}

// hasLengthOf reports whether the stated length of the outage differs from that of the gap by at most a quarter. If the
// outage states only bounds, the gap's length must lie within them. The lower bound is checked by fits.
func (o reportedOutage) hasLengthOf(gap period) bool {
	if o.Seconds != nil {
		stated := time.Duration(*o.Seconds * float64(time.Second))
		return (stated - gap.length()).Abs() <= max(gap.length()/4, writerResolution)
	}
	return o.Ongoing || o.MaxSeconds == nil || (gap.length()-writerResolution).Seconds() <= *o.MaxSeconds
}

// scoreCause compares the causes and members of the outage with the faults during the gap.
func (o reportedOutage) scoreCause(gap period, faults []injectedFault) outageScore {
	var causes, members []string
	for _, f := range faults {
		if gap.overlap(period{f.from, f.to.Add(recoveryTime)}) > 0 {
			causes, members = append(causes, f.cause), append(members, f.members...)
		}
	}

	named := filter.Drop(o.Causes, func(cause string) bool { return cause == "unknown" })
	busyMachine := len(causes) == 0 && isSubset(named, []string{"paused", "slow-disk", "overload"})
	membersRight := isSubset(o.Members, members) || slices.Contains(named, "lost-link") // a link has two ends
	switch {
	case len(named) == 0 || busyMachine:
		return outageScore{unknownCauses: 1}
	case isSubset(named, causes) && membersRight:
		return outageScore{rightCauses: 1}
	}

	return outageScore{wrongCauses: 1}
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// outageScore counts how doctor's outages compare with the writers' gaps.
type outageScore struct {
	found, missed                           int // of the long gaps
	rightCauses, unknownCauses, wrongCauses int
	wrongLengths, falseOutages              int
}

func (s *outageScore) add(other outageScore) {
	s.found += other.found
	s.missed += other.missed
	s.rightCauses += other.rightCauses
	s.unknownCauses += other.unknownCauses
	s.wrongCauses += other.wrongCauses
	s.wrongLengths += other.wrongLengths
	s.falseOutages += other.falseOutages
}

func (s outageScore) errors() int { return s.wrongCauses + s.wrongLengths + s.falseOutages }

func (s outageScore) String() string {
	return fmt.Sprintf("gaps: %d found, %d missed; causes: %d right, %d unknown, %d wrong; %d wrong lengths; %d false outages",
		s.found, s.missed, s.rightCauses, s.unknownCauses, s.wrongCauses, s.wrongLengths, s.falseOutages)
}

// scoreOutages matches each outage with one gap. If an outage fits several gaps, it is matched with the one that it
// describes best.
func scoreOutages(outages []reportedOutage, gaps []period, faults []injectedFault) (total outageScore) {
	type match struct {
		gap   period
		score outageScore
	}
	reported := map[period]bool{}
	for _, o := range outages {
		var matches []match
		for _, gap := range gaps {
			if !o.fits(gap) {
				continue
			}
			score := o.scoreCause(gap, faults)
			if !o.hasLengthOf(gap) {
				score.wrongLengths++
			}
			if gap.length() >= longGap && !reported[gap] {
				score.found++
			}
			matches = append(matches, match{gap, score})
		}
		if len(matches) == 0 {
			total.falseOutages++
			continue
		}
		// Prefer a long gap. Otherwise an outage with a wrong length could be matched with the short gap of a nearby
		// election.
		best := slices.MinFunc(matches, func(a, b match) int {
			return cmp.Or(b.score.found-a.score.found, a.score.errors()-b.score.errors())
		})
		reported[best.gap] = true
		total.add(best.score)
	}

	for _, gap := range gaps {
		if gap.length() >= longGap && !reported[gap] {
			total.missed++
		}
	}

	return total
}

// scoreboard sums the scores of parallel subtests.
type scoreboard struct {
	mu    sync.Mutex
	total outageScore
}

// newScoreboard returns a scoreboard that logs its total when all subtests have ended.
func newScoreboard(t *testing.T) *scoreboard {
	b := &scoreboard{}
	t.Cleanup(func() { t.Logf("TOTAL %v", b.total) })
	return b
}

func (b *scoreboard) add(score outageScore) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total.add(score)
}

// TestDoctorScore shows that the score notices each kind of wrong report.
func TestDoctorScore(t *testing.T) {
	slots.Parallel(t)
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	gaps := []period{{second(100), second(120)}, {second(125), second(126)}}
	faults := []injectedFault{{period{second(100), second(118)}, "stop", []string{"a", "b"}}}
	for name, c := range map[string]struct {
		change func(*reportedOutage)
		want   outageScore
	}{
		"bounds":        {func(*reportedOutage) {}, outageScore{found: 1, rightCauses: 1}},
		"a length":      {func(o *reportedOutage) { o.Seconds = new(16.0) }, outageScore{found: 1, rightCauses: 1}},
		"too short":     {func(o *reportedOutage) { o.Seconds = new(14.0) }, outageScore{found: 1, rightCauses: 1, wrongLengths: 1}},
		"a low bound":   {func(o *reportedOutage) { o.MinSeconds, o.MaxSeconds = 0, new(15.0) }, outageScore{found: 1, rightCauses: 1, wrongLengths: 1}},
		"too long":      {func(o *reportedOutage) { o.MinSeconds = 25 }, outageScore{missed: 1, falseOutages: 1}},
		"another time":  {func(o *reportedOutage) { o.From = second(118) }, outageScore{missed: 1, falseOutages: 1}},
		"no cause":      {func(o *reportedOutage) { o.Causes = []string{"unknown"} }, outageScore{found: 1, unknownCauses: 1}},
		"another cause": {func(o *reportedOutage) { o.Causes = []string{"stop", "paused"} }, outageScore{found: 1, wrongCauses: 1}},
		"another host":  {func(o *reportedOutage) { o.Members = []string{"c"} }, outageScore{found: 1, wrongCauses: 1}},
	} {
		o := reportedOutage{From: second(90), To: second(150), MinSeconds: 10, MaxSeconds: new(60.0), Causes: []string{"stop"}, Members: []string{"a"}}
		c.change(&o)
		if got := scoreOutages([]reportedOutage{o}, gaps, faults); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
