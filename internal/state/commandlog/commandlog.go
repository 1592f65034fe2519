// Package commandlog keeps, in the cluster, the commands with which operators have changed it. doctor shows them.
// Nothing is decided by them, so they are not signed. Their texts are untrusted.
package commandlog

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
)

// maxEntries is fewer than one request lists.
const maxEntries = 200

// Entry is one command. It is a stored format.
type Entry struct {
	Time    time.Time `json:"time"`
	Host    string    `json:"host"`
	User    string    `json:"user"`
	Command string    `json:"command"`
	// Subject is set for a command that changes nothing if it is repeated, and says what it is about.
	Subject string   `json:"subject,omitempty"`
	Changes []string `json:"changes,omitempty"`
}

// New returns the entry for a command that this process runs now. Under sudo, its user is the one who called sudo.
func New(command string) Entry {
	e := Entry{Time: time.Now().UTC(), Command: command, User: strconv.Itoa(os.Getuid())}
	e.Host, _ = os.Hostname()
	if u, err := user.Current(); err == nil {
		e.User = u.Username
	}
	e.User = cmp.Or(os.Getenv("SUDO_USER"), e.User)
	return e
}

// Key returns the key of the entry. The names sort by time.
func (e Entry) Key() etcdapi.Key {
	value, _ := json.Marshal(e) // cannot fail
	return etcdapi.Key{Name: records.Commands.Name + e.Time.Format("20060102T150405.000000Z"), Value: value}
}

// Read returns the entries, the oldest first. It skips those that are damaged.
func Read(ctx context.Context, store etcdapi.Store) ([]Entry, error) {
	keys, err := store.List(ctx, records.Commands.Name)
	return parse(keys), err
}

func parse(keys []etcdapi.Key) (all []Entry) {
	for _, key := range keys {
		var e Entry
		if json.Unmarshal(key.Value, &e) == nil && e.Command != "" {
			all = append(all, e)
		}
	}
	return all
}

// Append adds an entry, unless it repeats the last one on its subject, as each run of a provisioning tool does. It deletes
// the oldest entries beyond the limit.
func Append(ctx context.Context, store etcdapi.Store, e Entry) error {
	keys, err := store.List(ctx, records.Commands.Name)
	if err != nil {
		return err
	}

	for _, earlier := range slices.Backward(parse(keys)) {
		if e.Subject != "" && earlier.Subject == e.Subject {
			if earlier.Command == e.Command {
				return nil
			}
			break
		}
	}

	err = store.Put(ctx, e.Key())
	for _, key := range keys[:max(len(keys)+1-maxEntries, 0)] {
		err = cmp.Or(err, store.Delete(ctx, key.Name))
	}
	return err
}
