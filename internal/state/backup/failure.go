package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/joiner"
)

// failurePrefix is followed by the member ID in the etcd key of a Failure.
var failurePrefix = records.FailedUploads.Name

// maxReason is the length of the longest Failure.Reason, in characters.
const maxReason = 400

// Failure says why the last upload of a member's host failed. It is stored in etcd, so that status and doctor can show
// it on any machine.
//
// It is a stored format. It is not signed, so its text must not be trusted.
type Failure struct {
	// Cluster keeps a restored cluster from showing the failures that came with its snapshot.
	Cluster joiner.ID `json:"cluster"`
	Time    time.Time `json:"time"`
	Reason  string    `json:"reason"`
}

func (f Failure) shortened() Failure {
	f.Reason = fmt.Sprintf("%.*s", maxReason, f.Reason)
	return f
}

// RecordFailure stores the failure of a member's host.
func RecordFailure(ctx context.Context, store etcdapi.Store, member joiner.ID, f Failure) error {
	value, _ := json.Marshal(f.shortened()) // cannot fail: it has only strings and the current time
	return store.Put(ctx, etcdapi.Key{Name: failurePrefix + member.String(), Value: value})
}

// ReadFailures returns the failures of the current members of a cluster.
func ReadFailures(ctx context.Context, store etcdapi.Store, c joiner.Cluster) (map[joiner.ID]Failure, error) {
	keys, err := store.List(ctx, failurePrefix)
	all := map[joiner.ID]Failure{}
	for _, k := range keys {
		var f Failure
		member, listed := memberOfKey(c, k)
		if listed && json.Unmarshal(k.Value, &f) == nil && f.Cluster == c.ID {
			all[member] = f.shortened()
		}
	}
	return all, err
}

// ClearFailures deletes the failures that are over after a success of s.Self: its own, and those of former members. In
// a group it deletes all of them, because the hosts have the same settings.
func ClearFailures(ctx context.Context, store etcdapi.Store, s joiner.Status, group bool) error {
	keys, err := store.List(ctx, failurePrefix)
	for _, k := range keys {
		member, listed := memberOfKey(s.Cluster, k)
		if listed && member != s.Self && !group {
			continue
		}
		if err := store.Delete(ctx, k.Name); err != nil {
			return err
		}
	}
	return err
}

func memberOfKey(c joiner.Cluster, k etcdapi.Key) (member joiner.ID, listed bool) {
	for _, m := range c.Members {
		if m.ID.String() == strings.TrimPrefix(k.Name, failurePrefix) {
			return m.ID, true
		}
	}
	return 0, false
}
