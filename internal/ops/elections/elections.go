// Package elections holds the leader elections of Patroni during a restore or a recovery, and releases them afterwards.
// Package patroni makes the decisions, and explains why they are needed.
//
// To hold an election is to edit Patroni's keys, so that old data cannot make it promote a stale node. The edits delete
// the keys that name nodes, and set the WAL position of the last leader beyond any real one. Each standby then starts
// and reports its own position, but considers itself too far behind to take over. A Plan has these edits, which are
// made before etcd serves the data. A Releaser writes a real position again, once the nodes have reported and their
// positions have settled, that is, stopped changing.
//
// A cluster is here one of Patroni, and a node is one of its PostgreSQL servers. Its directory, or dir, is the prefix
// of its keys in etcd. This hold has nothing to do with the command hold, which takes the restart lock.
package elections

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// indexKey lists the clusters whose elections may be held, so that maintain and status need one read if there are none.
var indexKey = records.Elections.Name

type index struct {
	Dirs []string `json:"dirs"`
}

// Plan holds the elections of all clusters in some data. It implements revbump.Editor.
type Plan struct {
	patroni.Data
	// Recovers is true in a recovery, and false in a restore.
	Recovers bool
	// NoUnit means that etcd runs without systemd, so nothing releases an election by itself.
	NoUnit bool

	replaced        []*patroni.Data
	hasReadReplaced bool // this host has old data, and all of it was read
}

// Read reads the database that is about to serve.
func (p *Plan) Read(db io.ReaderAt, size int64) error {
	keys, err := ReadKeys(db, size)
	keys.addTo(&p.Data)
	return err
}

// ReadReplaced reads the data that this host has had since the snapshot was taken.
func (p *Plan) ReadReplaced(dataDir string, since time.Time) error {
	before := len(p.replaced)
	err := datadir.EachDatabase(dataDir, since, p.ReadOther)
	p.hasReadReplaced = err == nil && len(p.replaced) > before
	return err
}

// ReadOther reads a database that will not serve, but may know further nodes.
func (p *Plan) ReadOther(db io.ReaderAt, size int64) error {
	keys, err := ReadKeys(db, size)
	p.AddOther(keys)
	return err
}

// AddOther is like ReadOther, for keys that have been read before.
func (p *Plan) AddOther(keys Keys) {
	data := &patroni.Data{}
	keys.addTo(data)
	p.replaced = append(p.replaced, data)
}

// holds returns one Hold for each cluster. It has no edits if the election need not be held.
func (p *Plan) holds() []patroni.Hold {
	holds := patroni.Holds(&p.Data, p.replaced...)
	knowsOwnData := p.Recovers || p.hasReadReplaced
	for i, h := range holds {
		// Without systemd, a hold lasts until the operator runs maintain. A single node needs none, but only this
		// host's own data shows that no other node has joined since the snapshot.
		if p.NoUnit && knowsOwnData && h.HasOneNode {
			holds[i].Edits = nil
		}
	}
	return holds
}

func (p *Plan) heldDirs() (dirs []string) {
	for _, h := range p.holds() {
		if len(h.Edits) > 0 {
			dirs = append(dirs, h.Dir)
		}
	}
	return dirs
}

// maxQuietPeriod limits QuietPeriod, because all other clients wait too.
const maxQuietPeriod = 30 * time.Second

// QuietPeriod returns how long etcd must stay down before a restored or recovered member starts. A primary may still be
// retrying the renewal of its lease, and failsafe_mode takes over only if that times out. If etcd answers with an error
// instead, the primary demotes itself. After a restore, the error is that etcd does not know the login of an old Patroni.
// In a recovery it is also the alarm, because patroni.Barrier stops only a new round of Patroni's loop.
func (p *Plan) QuietPeriod() (period time.Duration) {
	for _, h := range p.holds() {
		period = max(period, h.RetryTimeout)
	}
	return min(period, maxQuietPeriod)
}

// AwaitQuietPeriod returns once etcd has been down for QuietPeriod, or ctx is done.
func (p *Plan) AwaitQuietPeriod(ctx context.Context, downSince time.Time, log *logrus.Logger) {
	if left := p.QuietPeriod() - time.Since(downSince); left > 0 {
		log.Infof("waiting %s, until Patroni's retry_timeout has passed, so that failsafe_mode keeps its primary running", left.Round(time.Second))
		sleep.For(ctx, left)
	}
}

// NeedsCommand reports whether an election stays held until the operator runs maintain.
func (p *Plan) NeedsCommand() bool { return p.NoUnit && len(p.heldDirs()) > 0 }

// Edits returns the changes to the data. There are none without Patroni.
func (p *Plan) Edits() (edits []revbump.Edit) {
	for _, h := range p.holds() {
		edits = append(edits, h.Edits...)
		if p.Recovers {
			edits = append(edits, patroni.Barrier(h.Dir))
		}
	}
	if dirs := p.heldDirs(); len(dirs) > 0 {
		value, _ := json.Marshal(index{dirs}) // cannot fail
		edits = append(edits, revbump.Edit{Key: indexKey, Value: string(value)})
	}
	return edits
}

// Warnings says what the operator has to do, and lists each change to Patroni's keys.
func (p *Plan) Warnings() (warnings []advice.Warning) {
	holds := p.holds()
	if len(holds) == 0 {
		return nil
	}

	if len(p.heldDirs()) > 0 {
		warnings = append(warnings, advice.Warning{
			Text: "Patroni's election will be held, because old data could promote a stale node. A primary that failsafe_mode keeps running stays the primary. " +
				"Otherwise the node with the newest rows is promoted once all nodes are up",
			Hint: advice.Of("if PostgreSQL has no primary a minute after etcd's start, " +
				"run this to see the nodes and the patronictl command: `elastic-etcd status`"),
		})
	}

	warnings = append(warnings, advice.Warning{
		Text: "Patroni's dynamic configuration goes back in time with the data, including pause and slots, and vip-manager may keep its address on the wrong node",
		Hint: advice.Of("once etcd serves, check patronictl show-config, " +
			"and restart vip-manager on all nodes if you use it"),
	})
	for _, h := range holds {
		warnings = append(warnings, p.warningsAbout(h)...)
	}

	return warnings
}

func (p *Plan) warningsAbout(h patroni.Hold) (warnings []advice.Warning) {
	add := func(text string, hint advice.Advice) {
		if text != "" {
			warnings = append(warnings, advice.Warning{Text: format.Printable("Patroni " + h.Dir + ": " + text), Hint: hint})
		}
	}

	add(h.Warning, nil)
	add(h.Mismatch.Text, h.Mismatch.Hint)
	if len(h.Edits) > 0 {
		add("the writes that hold its election: "+h.String(), nil)
	} else {
		add("only one node is known, so its keys stay as they are", nil)
	}

	if p.Recovers {
		add("a temporary key makes its nodes treat etcd as down until it accepts writes: put "+patroni.Barrier(h.Dir).Key, nil)
	}

	return warnings
}

// Store is the part of etcdapi.Store that this package uses.
type Store interface {
	Get(ctx context.Context, name string) (etcdapi.Key, error)
	List(ctx context.Context, prefix string) ([]etcdapi.Key, error)
	PutIf(ctx context.Context, k etcdapi.Key) (revision int64, err error)
	Delete(ctx context.Context, name string) error
}

// observed is an election with the revisions of the keys from which it was decided.
type observed struct {
	patroni.Election
	revisions map[string]int64
}

// observe returns the held elections. The result indexed is true if indexKey was read, and exists.
func observe(ctx context.Context, store Store) (held []observed, indexed bool, failed error) {
	key, err := store.Get(ctx, indexKey)
	if err != nil || key.Revision == 0 {
		return nil, false, err
	}

	var all index
	if err := json.Unmarshal(key.Value, &all); err != nil {
		return nil, true, fmt.Errorf("the key %s: %w", indexKey, err)
	}

	for _, dir := range all.Dirs {
		keys, err := store.List(ctx, dir+"/")
		failed = errors.Join(failed, err)
		data := &patroni.Data{}
		revisions := map[string]int64{}
		for _, k := range keys {
			data.Observe([]byte(k.Name), k.Value, false)
			revisions[k.Name] = k.Revision
		}
		if e, isHeld := patroni.ElectionIn(data, dir, all.Dirs); isHeld {
			held = append(held, observed{e, revisions})
		}
	}

	return held, true, failed
}

// Pending returns the held elections of the clusters that have no leader. The host's files are below root. A user who may not
// read the keys of elastic-etcd sees none.
func Pending(ctx context.Context, store Store, root string) (pending []patroni.Election, err error) {
	held, indexed, err := observe(ctx, store)
	if !indexed {
		return nil, nil
	}
	for _, e := range held {
		if e.State != patroni.Elected {
			e.Cluster = patroni.Locate(root, []patroni.Cluster{e.Cluster})[0]
			pending = append(pending, e.Election)
		}
	}
	return pending, err
}

// Releaser releases each held election as soon as that is safe. Several hosts may run one at the same time.
type Releaser struct {
	Store  Store
	DryRun bool
	// Report gets a description of each write, which begins with a verb.
	Report func(text string)
	// Warn logs why an election stays held.
	Warn func(advice.Warning)
	// AwaitsNodes keeps Run going while nodes are missing. Otherwise it only waits for positions to settle.
	AwaitsNodes bool
	// Expected means that there may be holds although their keys cannot be read yet, as during a recovery.
	Expected bool

	began    time.Time
	settling map[string]sighting // by directory
	warned   map[string]string   // the last reason that was logged, by directory
}

// sighting says since when the nodes of a cluster have reported the same.
type sighting struct {
	nodes      []patroni.Contender
	since      time.Time
	settleTime time.Duration
}

// limit returns how long a run may take. The next maintain continues, so a node that replays its WAL for an hour does not
// keep the other maintenance tasks from running.
func (r *Releaser) limit() (limit time.Duration) {
	const longest = 5 * time.Minute
	if r.AwaitsNodes {
		return longest
	}
	for _, s := range r.settling {
		limit = max(limit, 2*s.settleTime)
	}
	return min(limit, longest)
}

// Run returns when there is nothing left to wait for.
func (r *Releaser) Run(ctx context.Context) (err error) {
	r.began = time.Now()
	r.warned = map[string]string{}

	_ = sleep.Until(ctx, time.Second, func() bool {
		var anyHeld bool
		anyHeld, err = r.step(ctx)
		isUnfinished := anyHeld || err != nil
		waits := len(r.settling) > 0 || (r.AwaitsNodes && isUnfinished)
		return !r.Expected || !waits || time.Since(r.began) > r.limit()
	})

	if !r.Expected {
		return nil // there is no hold, or this host's user may not read the keys of elastic-etcd
	}

	return err
}

// step observes once, and makes the writes that are due.
func (r *Releaser) step(ctx context.Context) (anyHeld bool, err error) {
	began := time.Now() // a slow read must not count as time in which nothing has changed
	held, indexed, err := observe(ctx, r.Store)
	r.Expected = r.Expected || indexed
	before := r.settling
	r.settling = map[string]sighting{}
	if allOver := indexed && err == nil && len(held) == 0; allOver && !r.DryRun {
		return false, r.Store.Delete(ctx, indexKey)
	}

	for _, e := range held {
		r.warnIfBlocked(e.Election)

		seen := before[e.Cluster.Dir]
		if !slices.Equal(seen.nodes, e.Decisive()) {
			// The nodes report something new, so the wait for their positions to settle begins again.
			seen = sighting{e.Decisive(), time.Now(), e.SettleTime()}
		}
		verb := "update"
		writes := e.Writes
		switch {
		case len(e.Release) == 0:
		case r.DryRun || began.Sub(seen.since) >= e.SettleTime():
			verb = "release"
			writes = e.Release
		default:
			r.settling[e.Cluster.Dir] = seen
		}
		err = errors.Join(err, r.write(ctx, e, verb, writes))
	}

	return len(held) > 0, err
}

// warnIfBlocked logs each obstacle once. Right after etcd's start, it first gives the nodes the time to report.
func (r *Releaser) warnIfBlocked(e patroni.Election) {
	isEarly := r.AwaitsNodes && time.Since(r.began) < e.SettleTime()
	isNew := r.warned[e.Cluster.Dir] != e.Reason
	if !e.IsBlocked() || isEarly || !isNew {
		return
	}

	r.warned[e.Cluster.Dir] = e.Reason
	r.Warn(advice.Warning{
		Text: format.Printable("the election of Patroni " + e.Cluster.Dir + " stays held: " + e.Reason),
		Hint: advice.Of("to see the nodes and what to do, run: `elastic-etcd status`"),
	})
}

// write stops at a key that has changed, because a new leader or another host has written it.
func (r *Releaser) write(ctx context.Context, e observed, verb string, writes []revbump.Edit) error {
	for _, w := range writes {
		if !r.DryRun {
			revision, err := r.Store.PutIf(ctx, etcdapi.Key{Name: w.Key, Value: []byte(w.Value), Revision: e.revisions[w.Key]})
			if revision == 0 {
				return err
			}
		}
		r.Report(format.Printable(fmt.Sprintf("%s the held election of Patroni %s (%s): put %s %.500s", verb, e.Cluster.Dir, e.Reason, w.Key, w.Value)))
	}
	return nil
}
