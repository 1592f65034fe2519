package snapring

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// MinInterval is the shortest interval between snapshots.
	MinInterval = 10 * time.Second
	// maxDefaultInterval limits the loss with a large database, whatever the snapshots cost.
	maxDefaultInterval = 30 * time.Minute
	// bytesPerMinute keeps the default schedule near one percent of a core.
	bytesPerMinute = 20_000_000
)

// Schedule is the interval that the operator has set. If it is zero, the interval grows with the database.
type Schedule time.Duration

// Tick returns how often the timer runs. Each run records the revision, also if no snapshot is due.
func (s Schedule) Tick() time.Duration { return min(s.Interval(0), time.Minute) }

// Interval returns the time between the snapshots of a database.
func (s Schedule) Interval(databaseSize int64) time.Duration {
	if s != 0 {
		return time.Duration(s)
	}
	return min(time.Duration(1+databaseSize/bytesPerMinute)*time.Minute, maxDefaultInterval)
}

// IsDue reports whether changed data needs a snapshot, given the age of the last one. The timer is not exact, so the run
// that is nearest to the end of the interval takes it.
func (s Schedule) IsDue(databaseSize int64, age time.Duration) bool {
	interval := s.Interval(databaseSize)
	clockWentBack := age < 0
	return interval == s.Tick() || age >= interval-s.Tick()/2 || clockWentBack
}

// Claim says which member writes to a ring. That member renews it at each tick.
type Claim struct {
	Member joiner.ID `json:"member"`
	// Attempts counts the snapshots that the member has begun since it last completed one.
	Attempts int `json:"attempts,omitempty"`
}

// Allows reports whether a member may write, given the time since the claim was renewed. It takes over from one that has
// missed a tick, or keeps failing.
func (c Claim) Allows(member joiner.ID, age time.Duration, s Schedule) bool {
	isAbandoned := c.Member == 0 || age > s.Tick()*5/4 || c.Attempts > 1
	return c.Member == member || isAbandoned
}

// For returns the claim after a member has renewed it, or has taken it over.
func (c Claim) For(member joiner.ID) Claim {
	if c.Member != member {
		return Claim{Member: member}
	}
	return c
}

// Begin returns the claim with which a member begins a snapshot.
func (c Claim) Begin(member joiner.ID) Claim {
	c = c.For(member)
	c.Attempts++
	return c
}

// ParseSchedule parses a value of --snapshot-every. An empty value means off.
func ParseSchedule(every string) (s Schedule, isOn bool, err error) {
	switch strings.ToLower(every) {
	case "", "off", "no":
		return 0, false, nil
	case "auto":
		return 0, true, nil
	}
	interval, err := time.ParseDuration(every)
	if err != nil || interval < MinInterval || interval > 24*time.Hour {
		return 0, false, fmt.Errorf("%q is not auto, off, or a duration from %s to 24h", every, MinInterval)
	}
	return Schedule(interval), true, nil
}

// ParseBudget parses a value of --snapshot-budget into bytes. An empty value means DefaultBudget.
func ParseBudget(budget string) (int64, error) {
	if budget == "" {
		return DefaultBudget, nil
	}
	units := map[string]float64{"K": 1e3, "M": 1e6, "G": 1e9, "T": 1e12, "KI": 1 << 10, "MI": 1 << 20, "GI": 1 << 30, "TI": 1 << 40}
	if match := regexp.MustCompile(`^(\d{1,6}(?:\.\d+)?) ?([KMGT]I?)B?$`).FindStringSubmatch(strings.ToUpper(budget)); match != nil {
		if number, _ := strconv.ParseFloat(match[1], 64); number > 0 {
			return int64(number * units[match[2]]), nil
		}
	}
	return 0, fmt.Errorf("%q is not a size such as 500MB or 4GB", budget)
}

// MaxAge returns the age above which the snapshots of a database count as stopped. It allows for one that fails, and for a
// restart or a takeover.
func (s Schedule) MaxAge(databaseSize int64) time.Duration {
	return 2*s.Interval(databaseSize) + 10*time.Minute
}
