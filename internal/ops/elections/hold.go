// Package elections holds the leader elections of Patroni during a restore or a recovery, and releases them afterwards.
// Package patroni makes the decisions, and explains why they are needed.
package elections

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// indexKey lists the clusters whose elections may be held, so that maintain and status need one read if there are none.
const indexKey = "_elastic-etcd/elections"

type index struct {
	Dirs []string `json:"dirs"`
}

// Plan holds the elections of all clusters in some data. It implements revbump.Editor.
type Plan struct {
	patroni.Data
	replaced []*patroni.Data
}

// Read reads the database that is about to serve.
func (p *Plan) Read(db io.ReaderAt, size int64) error { return read(&p.Data, db, size) }

// ReadReplaced reads the data that this host has had since the snapshot was taken.
func (p *Plan) ReadReplaced(dataDir string, since time.Time) error {
	return datadir.EachDatabase(dataDir, since, p.ReadOther)
}

// ReadOther reads a database that will not serve, but may know further nodes.
func (p *Plan) ReadOther(db io.ReaderAt, size int64) error {
	data := &patroni.Data{}
	p.replaced = append(p.replaced, data)
	return read(data, db, size)
}

func read(data *patroni.Data, db io.ReaderAt, size int64) error {
	current, err := keyspace.Read(db, size, func(key []byte) bool {
		data.Observe(key, nil, true) // it has existed, even if it is not among the current keys
		return patroni.MayOwn(key)
	})
	for _, kv := range current {
		data.Observe(kv.Key, kv.Value, false)
		data.Revision = max(data.Revision, kv.ModRevision)
	}
	return err
}

// Edits returns the changes to the data. There are none without Patroni.
func (p *Plan) Edits() (edits []revbump.Edit) {
	var held index
	for _, h := range patroni.Holds(&p.Data, p.replaced...) {
		edits, held.Dirs = append(edits, h.Edits...), append(held.Dirs, h.Dir)
	}
	if len(edits) == 0 {
		return nil
	}
	value, _ := json.Marshal(held) // cannot fail
	return append(edits, revbump.Edit{Key: indexKey, Value: string(value)})
}

// Warnings says what the operator has to do, and lists each change to Patroni's keys.
func (p *Plan) Warnings() []format.Warning {
	holds := patroni.Holds(&p.Data, p.replaced...)
	if len(holds) == 0 {
		return nil
	}
	warnings := []format.Warning{{
		Text: "Patroni's election will be held, because old data could promote a stale node. A primary that still runs stays the primary. " +
			"Otherwise the node with the newest rows is promoted once all nodes are up",
		Hint: "if PostgreSQL has no primary a minute after etcd's start, run this to see the nodes and the patronictl command: elastic-etcd status",
	}, {
		Text: "Patroni's dynamic configuration goes back in time with the data, including pause and slots, and vip-manager may keep its address on the wrong node",
		Hint: "once etcd serves, check patronictl show-config, and restart vip-manager on all nodes if you use it",
	}}
	for _, h := range holds {
		if h.Warning != "" {
			warnings = append(warnings, format.Warning{Text: format.Printable(fmt.Sprintf("Patroni %s: %s", h.Dir, h.Warning))})
		}
		warnings = append(warnings, format.Warning{Text: format.Printable(fmt.Sprintf("Patroni %s: the writes that hold its election: %s", h.Dir, h))})
	}
	return warnings
}
