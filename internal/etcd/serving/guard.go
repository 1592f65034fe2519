package serving

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Prefix and a member's ID form the key of that member's record.
var Prefix = records.Served.Name

// record lists the endpoints that a member served before its restart. Its host writes the record before it stops
// etcd, and deletes it once the member serves all of them again.
//
// The record is stored in the cluster because the restart lock is released as soon as etcd has started. Another host
// may then get the lock before this host has checked its endpoints, and needs to know that it must wait.
type record struct {
	Endpoints []Endpoint `json:"endpoints"`
	Lost      string     `json:"lost,omitempty"` // describes the lost endpoints, once the check has failed

	revision int64
}

// ErrLost is wrapped by the error about a member that serves fewer endpoints than before its restart.
var ErrLost = errors.New("no other member restarts")

const (
	// Grace is how long a restarted member that is healthy again may take to serve its endpoints.
	Grace = 10 * time.Second
	poll  = 100 * time.Millisecond
)

// Guard stops a rolling restart after one member has lost an endpoint, so that no second member loses it too. The
// zero value does nothing, which suits a host that does not know its own member.
type Guard struct {
	Status joiner.Status
	Prober Prober
	Store  etcdapi.Store // nil without a quorum
	Log    logrus.FieldLogger
}

// Served returns the endpoints that this host's member serves now. The parameter listeners holds the listen URLs of
// the running etcd.
func (g Guard) Served(ctx context.Context, listeners []string) []Endpoint {
	if g.Prober == nil {
		return nil
	}
	return probeServed(ctx, g.Prober, g.Status.Own().ClientURLs, listeners)
}

// CheckNext returns an error if a start with these settings is certain to lose one of the endpoints.
func (g Guard) CheckNext(served []Endpoint, next etcdconf.Config) error {
	lost := predictLosses(served, next)
	if len(lost) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd is not restarted, because it would stop serving %s", describe(lost))).
		WithHintf("correct its settings. %s", g.ifIntended(""))
}

// CheckOthers fails if another member has lost an endpoint. It does not fail if this member has lost one too, because
// this restart may be the fix.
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

// AwaitOthers waits until no other host is still checking its endpoints, and then does the same as CheckOthers.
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
		if time.Now().After(end) { // every start of etcd deletes or updates the record, so the other host's restart must have been killed before it stopped etcd
			g.Log.Warn(unknown)
			return nil
		}
	}

	return exit.NotNow(ctx.Err())
}

// Record stores and returns the endpoints that the member must serve after its restart. It is called immediately
// before etcd stops.
func (g Guard) Record(ctx context.Context, served []Endpoint) []Endpoint {
	earlier := g.ownRecord(ctx)
	if earlier.Lost != "" { // do not require the current endpoints: the faulty start may have added some that the fix removes again
		served = nil
	}

	r := record{Endpoints: union(earlier.Endpoints, served)}
	if g.Store == nil || len(r.Endpoints) == 0 {
		return r.Endpoints
	}

	if err := g.Store.Put(ctx, g.key(r)); err != nil {
		role := logrole.Message
		if slices.Contains(g.Status.Alarms(), joiner.AlarmNoSpace) { // every write fails then
			role = logrole.Detail
		}
		role.In(g.Log).Warnf("other hosts will not know if this member loses an endpoint: %v", err)
	}

	return r.Endpoints
}

// Confirm returns nil once the restarted member serves the given endpoints, which it served before the restart. If
// the list is empty, as it is after a failed start, Confirm uses the endpoints in the member's record.
func (g Guard) Confirm(ctx context.Context, before []Endpoint) error {
	if len(before) == 0 {
		return g.Recheck(ctx)
	}
	return g.probeAndUpdateRecord(ctx, record{Endpoints: before}, Grace)
}

// Recheck probes the endpoints in a record that an earlier restart has left. It deletes the record if the member
// serves all of them, and otherwise records the loss and returns an error. If there is no record, it makes only one
// read request.
func (g Guard) Recheck(ctx context.Context) error {
	switch r := g.ownRecord(ctx); {
	case r.revision == 0:
		return nil
	case r.Lost != "":
		return g.probeAndUpdateRecord(ctx, r, 0)
	default:
		return g.probeAndUpdateRecord(ctx, r, Grace)
	}
}

// AcceptLosses accepts the lost endpoints of all members, by deleting their records.
func (g Guard) AcceptLosses(ctx context.Context) error {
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

// probeAndUpdateRecord probes the endpoints in the member's record. It deletes the record if all of them work, and otherwise adds
// the loss to it.
func (g Guard) probeAndUpdateRecord(ctx context.Context, r record, grace time.Duration) error {
	if g.Prober == nil {
		return nil
	}

	own := g.Status.Own()
	endpoints := expectedEndpoints(r.Endpoints, own.ClientURLs)
	lost := g.losses(ctx, endpoints, r.Endpoints)
	for end := time.Now().Add(grace); len(lost) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		sleep.For(ctx, 5*poll)
		endpoints = nil // retry only the failed endpoints, because one answer from each is enough
		for _, l := range lost {
			endpoints = append(endpoints, l.Endpoint)
		}
		lost = g.losses(ctx, endpoints, r.Endpoints)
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

// losses probes the endpoints, and returns those that neither work nor have moved with the member.
func (g Guard) losses(ctx context.Context, endpoints, before []Endpoint) []Loss {
	return slices.DeleteFunc(probeLosses(ctx, g.Prober, endpoints), func(l Loss) bool {
		moved, mayHaveMoved := movedUnlisted(l.Endpoint, before, g.Status.Own().ClientURLs)
		return mayHaveMoved && len(probeLosses(ctx, g.Prober, []Endpoint{moved})) == 0
	})
}

func (g Guard) update(ctx context.Context, r record) {
	var err error
	switch {
	case g.Store == nil:
	case r.Lost == "":
		err = g.Store.Delete(ctx, keyName(g.Status.Self))
	case r.revision != 0: // the command that wrote the record may have deleted it in the meantime
		_, err = g.Store.PutIf(ctx, g.key(r))
	default:
		err = g.Store.Put(ctx, g.key(r))
	}

	if err != nil {
		g.Log.Warnf("could not tell the other hosts which endpoints this member serves: %v", err)
	}
}

func (g Guard) lostError(m joiner.Member, lost string) error {
	return exit.Refused(fmt.Errorf("since its restart, member %q does not serve %.400s, so %w", m.Name, format.Printable(lost), ErrLost)).
		WithHint(advice.Of("correct its settings, and run on its host: `elastic-etcd restart%s`. %s",
			g.consentFlag(), g.ifIntended(" --if-changed")).On(advice.ThoseHosts))
}

func (g Guard) ifIntended(flags advice.Shell) advice.Advice {
	return advice.Of("If that is intended, run on each host (or once, with --all): "+
		"`elastic-etcd restart --ignore-lost-endpoints%s%s`", flags, g.consentFlag()).On(advice.EachHost)
}

// consentFlag returns the flag that restart needs in a cluster of one or two voters.
func (g Guard) consentFlag() advice.Shell {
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

// ownRecord returns the record of this host's member, or the zero value.
func (g Guard) ownRecord(ctx context.Context) record {
	byMember, err := g.records(ctx)
	if err != nil {
		g.Log.Debug(err)
	}
	return byMember[g.Status.Self]
}

// records returns the valid records of the current members.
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

// parseRecord discards whatever it cannot use, because any client may have written the key.
func parseRecord(k etcdapi.Key) (r record) {
	if json.Unmarshal(k.Value, &r) != nil {
		r = record{}
	}
	r.Endpoints = slices.DeleteFunc(r.Endpoints, func(e Endpoint) bool {
		return apiNames[e.API] == "" || !slices.Equal(dialableURLs([]string{e.URL}), []string{e.URL})
	})
	r.Endpoints = r.Endpoints[:min(len(r.Endpoints), 2*maxURLs*len(apiNames))]
	r.revision = k.Revision
	return r
}
