package restorekeys

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
)

// The journal lets --undo distinguish the writes of a restore from those of other clients, on any machine, and even if the
// restore was killed. Each transaction adds one record, at journalPrefix + "ID/RANDOM", so the record has the same revision as the
// keys that it lists. The ID of a restore is the revision that it has compared, which therefore has the replaced values.
const (
	journalPrefix = etcdauth.ReservedPrefix + "undo/"
	journalTTL    = 7 * 24 * time.Hour
)

func journalOf(id int64) string { return fmt.Sprintf("%s%d/", journalPrefix, id) }

// entry is one write. A record is a JSON list of them, and is a stored format.
type entry struct {
	Key      []byte `json:"key"`
	Replaced int64  `json:"replaced,omitempty"` // the revision that the key had, or 0 if it did not exist
	Deleted  bool   `json:"deleted,omitempty"`

	revision int64 // of the record
}

// result returns the revision that the key has until somebody writes it again.
func (e entry) result() int64 {
	if e.Deleted {
		return 0
	}
	return e.revision
}

func recordOf(changes []*Change) []byte {
	var entries []entry
	for _, c := range changes {
		entries = append(entries, entry{Key: c.key, Replaced: c.revision, Deleted: c.Action == remove})
	}
	record, _ := json.Marshal(entries) // cannot fail
	return record
}

// parseJournal returns the last write of each selected key.
func parseJournal(records keys, isSelected func(string) bool) (map[string]entry, error) {
	last := map[string]entry{}
	for name, record := range records {
		var entries []entry
		if err := json.Unmarshal(record.Value, &entries); err != nil {
			return nil, fmt.Errorf("the record %q is damaged: %w", name, err)
		}
		for _, e := range entries {
			e.revision = record.ModRevision
			if key := string(e.Key); isSelected(key) && e.revision > last[key].revision {
				last[key] = e
			}
		}
	}
	return last, nil
}
