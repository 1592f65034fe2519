package backup

import (
	"github.com/sttts/elastic-etcd/internal/rules/ring"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// RingSettings are the parsed values of --snapshot-every and --snapshot-budget.
type RingSettings struct {
	IsOn     bool
	Schedule ring.Schedule
	Budget   int64
}

// ParseRingSettings returns a usage error for an invalid value.
func ParseRingSettings(every, budget string) (s RingSettings, err error) {
	if s.Schedule, s.IsOn, err = ring.ParseSchedule(every); err != nil {
		return s, exit.Usagef("--snapshot-every: %w", err).About("snapshot-every")
	}
	if s.Budget, err = ring.ParseBudget(budget); err != nil {
		return s, exit.Usagef("--snapshot-budget: %w", err).About("snapshot-budget")
	}
	return s, nil
}
