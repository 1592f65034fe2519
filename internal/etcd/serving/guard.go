package serving

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Prefix begins the key of a member's record, and its ID follows.
const Prefix = "_elastic-etcd/served/"

// record is what a member served before its restart. Its host writes it before the stop, and deletes it
// once the member serves all of that again.
//
// It is in the cluster because the restart lock ends as soon as etcd has started. Another host may then get
// the lock before this one has compared, and must know that it has to wait.
type record struct {
	Endpoints []Endpoint `json:"endpoints"`
	Lost      string     `json:"lost,omitempty"` // set once the comparison has failed

	revision int64
}

// ErrLost is in the error about a member that serves less than before its restart.
var ErrLost = errors.New("no other member restarts")

const (
	// Grace is how long a member that is back may take to serve again.
	Grace = 10 * time.Second
	poll  = 100 * time.Millisecond
)

// Guard keeps a rolling restart from taking an endpoint away from a second member. The zero value does
// nothing, which suits a host that knows no member of its own.
type Guard struct {
	Status joiner.Status
	Prober Prober
	Store  etcdapi.Store // nil without a quorum
	Log    logrus.FieldLogger
}

// Served returns what this host's member serves now. listeners are the URLs of its running etcd.
func (g Guard) Served(ctx context.Context, listeners []string) []Endpoint {
	if g.Prober == nil {
		return nil
	}
	return served(ctx, g.Prober, g.Status.Own().ClientURLs, listeners)
}

// CheckNext returns an error if a start with these settings is certain to lose one of the endpoints.
func (g Guard) CheckNext(served []Endpoint, next etcdconf.Config) error {
	lost := predict(served, next)
	if len(lost) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd is not restarted, because it would stop serving %s; what to do: correct its settings. %s", describe(lost), g.ifIntended("")))
}

// CheckOthers fails if another member has lost an endpoint, unless this one has too: its restart may be the repair.
func (g Guard) CheckOthers(ctx context.Context) error {
	records, _ := g.records(ctx) // AwaitOthers reads them again
	return g.lossOfOthers(records)
}

func (g Guard) lossOfOthers(records map[joiner.ID]record) error {
	for _, m := range g.Status.Cluster.Members {
		if records[m.ID].Lost != "" && records[g.Status.Self].Lost == "" {
			return g.lostError(m, records[m.ID].Lost)
		}
	}
	return nil
}

// AwaitOthers is CheckOthers, once no other host is still comparing.
func (g Guard) AwaitOthers(ctx context.Context) error {
	for end := time.Now().Add(2 * Grace); ctx.Err() == nil; sleep.For(ctx, poll) {
		records, unknown := g.records(ctx)
		for _, m := range g.Status.Cluster.Members {
			if r, exists := records[m.ID]; exists && r.Lost == "" && m.ID != g.Status.Self {
				unknown = fmt.Errorf("the host of member %q has not confirmed that the member serves the same endpoints as before its last restart", m.Name)
			}
		}
		if err := g.lossOfOthers(records); err != nil || unknown == nil {
			return err
		}
		if time.Now().After(end) { // its command was killed before the stop, because each start settles the record
			g.Log.Warn(unknown)
			return nil
		}
	}
	return exit.NotNow(ctx.Err())
}

// Record stores what the member must serve after its restart, right before the stop, and returns that.
func (g Guard) Record(ctx context.Context, served []Endpoint) []Endpoint {
	earlier := g.own(ctx)
	if earlier.Lost != "" { // a repair may take away what only the faulty start has added
		served = nil
	}
	r := record{Endpoints: union(earlier.Endpoints, served)}
	if g.Store == nil || len(r.Endpoints) == 0 {
		return r.Endpoints
	}
	if err := g.Store.Put(ctx, g.key(r)); err != nil { // as with the alarm NOSPACE
		g.Log.Warnf("other hosts will not know if this member loses an endpoint: %v", err)
	}
	return r.Endpoints
}

// Confirm returns nil once the restarted member serves what it did before. Without endpoints, it takes
// those of the record, as after a start that has failed.
func (g Guard) Confirm(ctx context.Context, before []Endpoint) error {
	if len(before) == 0 {
		return g.Recheck(ctx)
	}
	return g.settle(ctx, record{Endpoints: before}, Grace)
}

// Recheck is Confirm for a record that an earlier restart has left. Without one, it costs one read.
func (g Guard) Recheck(ctx context.Context) error {
	switch r := g.own(ctx); {
	case r.revision == 0:
		return nil
	case r.Lost != "":
		return g.settle(ctx, r, 0)
	default:
		return g.settle(ctx, r, Grace)
	}
}

// Forget accepts the losses of all members.
func (g Guard) Forget(ctx context.Context) error {
	records, err := g.records(ctx)
	for member, r := range records {
		if r.Lost != "" || member == g.Status.Self {
			err = errors.Join(err, g.Store.Delete(ctx, keyName(member)))
		}
	}
	if err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// settle compares the member with its record, and deletes that or adds the loss to it.
func (g Guard) settle(ctx context.Context, r record, grace time.Duration) error {
	if g.Prober == nil {
		return nil
	}
	own := g.Status.Own()
	endpoints := expected(r.Endpoints, own.ClientURLs)
	lost := losses(ctx, g.Prober, endpoints)
	for end := time.Now().Add(grace); len(lost) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		sleep.For(ctx, 5*poll)
		endpoints = nil // one answer is enough, so slow answers at different times add up to no loss
		for _, l := range lost {
			endpoints = append(endpoints, l.Endpoint)
		}
		lost = losses(ctx, g.Prober, endpoints)
	}
	if ctx.Err() != nil {
		return exit.NotNow(errors.New("interrupted while checking whether the member serves the same endpoints as before"))
	}
	unchanged := r.Lost != "" && len(lost) > 0
	r.Lost = ""
	if len(lost) > 0 {
		r.Lost = describe(lost)
	}
	if !unchanged {
		g.update(ctx, r)
	}
	if r.Lost != "" {
		return g.lostError(own, r.Lost)
	}
	return nil
}

func (g Guard) update(ctx context.Context, r record) {
	var err error
	switch {
	case g.Store == nil:
	case r.Lost == "":
		err = g.Store.Delete(ctx, keyName(g.Status.Self))
	case r.revision != 0: // the command that has written it may have confirmed it meanwhile
		_, err = g.Store.PutIf(ctx, g.key(r))
	default:
		err = g.Store.Put(ctx, g.key(r))
	}
	if err != nil {
		g.Log.Warnf("could not tell the other hosts which endpoints this member serves: %v", err)
	}
}

func (g Guard) lostError(m joiner.Member, lost string) error {
	return exit.Refused(fmt.Errorf("since its restart, member %q does not serve %.400s, so %w; what to do: correct its settings, and run on its host: elastic-etcd restart%s. %s",
		m.Name, format.Printable(lost), ErrLost, g.consent(), g.ifIntended(" --if-changed")))
}

func (g Guard) ifIntended(flags string) string {
	return "If that is intended, run on each host (or once, with --all): elastic-etcd restart --ignore-lost-endpoints" + flags + g.consent()
}

// consent returns the flag that restart needs in a cluster of one or two voters.
func (g Guard) consent() string {
	if g.Status.Voters < 3 {
		return " --yes"
	}
	return ""
}

func keyName(member joiner.ID) string { return Prefix + member.String() }

func (g Guard) key(r record) etcdapi.Key {
	value, _ := json.Marshal(r) // it has only strings and booleans
	return etcdapi.Key{Name: keyName(g.Status.Self), Value: value, Revision: r.revision}
}

// own returns the record of this host's member, or the zero value.
func (g Guard) own(ctx context.Context) record {
	records, err := g.records(ctx)
	if err != nil {
		g.Log.Debug(err)
	}
	return records[g.Status.Self]
}

// records returns the valid records of the present members.
func (g Guard) records(ctx context.Context) (map[joiner.ID]record, error) {
	if g.Store == nil {
		return nil, nil
	}
	keys, err := g.Store.List(ctx, Prefix)
	all := map[joiner.ID]record{}
	for _, m := range g.Status.Cluster.Members {
		if i := slices.IndexFunc(keys, func(k etcdapi.Key) bool { return k.Name == keyName(m.ID) }); i >= 0 {
			all[m.ID] = parseRecord(keys[i])
		}
	}
	return all, err
}

// parseRecord leaves out what it cannot use, because any client may have written the key.
func parseRecord(k etcdapi.Key) (r record) {
	if json.Unmarshal(k.Value, &r) != nil {
		r = record{}
	}
	r.Endpoints = slices.DeleteFunc(r.Endpoints, func(e Endpoint) bool {
		return apiNames[e.API] == "" || !slices.Equal(dialable([]string{e.URL}), []string{e.URL})
	})
	r.Endpoints, r.revision = r.Endpoints[:min(len(r.Endpoints), 2*maxURLs*len(apiNames))], k.Revision
	return r
}
