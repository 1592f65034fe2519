package changes

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/sttts/elastic-etcd/internal/state/boltwriter"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// copyExcerpt is like copyRows, for the keys that Only selects. It writes the last put of each, and a deletion that
// follows it, and so needs a single pass.
func (r Rebuild) copyExcerpt(put boltwriter.Put, latest Piece) error {
	byKey := map[string][]Row{}
	err := r.eachRow(latest.Buckets, func(c keyspace.Change, _ map[uint64][]byte) error {
		if !r.Only(c.Key) {
			return nil
		}

		key, row := string(c.Key), Row{bytes.Clone(c.Position), bytes.Clone(c.Row)}
		switch {
		case !c.Deleted:
			byKey[key] = []Row{row}
		case r.fateIfEndedAt(c.Revision+1) == compacted:
			delete(byKey, key)
		default:
			byKey[key] = append(byKey[key], row)
		}
		return nil
	})
	if err != nil {
		return err
	}

	// An empty row gives the database its revision, as after etcdutl has raised that.
	end := append(binary.BigEndian.AppendUint64(nil, uint64(r.Revision)), '_')
	byPosition := map[string][]byte{string(binary.BigEndian.AppendUint64(end, math.MaxInt64)): nil}
	for _, rows := range byKey {
		for _, row := range rows {
			byPosition[string(row.Key)] = row.Value
		}
	}
	return putSorted(byPosition, put)
}
