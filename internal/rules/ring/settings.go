package ring

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ParseSchedule parses a value of --snapshot-every. An empty value means off.
func ParseSchedule(every string) (s Schedule, isOn bool, err error) {
	switch every {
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
