package target

import (
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// WithCompaction adds -auto-compaction to the settings of a start, unless etcd has its own. It goes
// the way of a decision, because an etcd with a configuration file reads no variables.
func (t *Target) WithCompaction(s settings.Settings, retention time.Duration) settings.Settings {
	const mode, kept = "auto-compaction-mode", "auto-compaction-retention"
	if retention == 0 || t.Etcd.Explicit(kept) != "" || t.Etcd.Explicit(mode) == "revision" {
		return s
	}
	text := retention.String()
	if retention%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m0s")
	}
	_, used := t.Etcd.With([]joiner.Setting{{Flag: mode, Value: "periodic"}, {Flag: kept, Value: text}})
	s.Derived = slices.Concat(s.Derived, used)
	return s
}
