package hostinfo

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadAll returns all host info in a cluster by member ID. Some of these members may have been removed.
func ReadAll(ctx context.Context, store etcdapi.Store) (map[joiner.ID]Info, error) {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return nil, err
	}
	notes := map[joiner.ID]Info{}
	for _, k := range keys {
		member, err := joiner.ParseID(strings.TrimPrefix(k.Name, Prefix))
		if note, valid := Parse(k.Value); valid && err == nil {
			notes[member] = note
		}
	}
	return notes, nil
}

// Publish stores a member's host info if it has changed, and deletes the host info of removed members. If there is
// nothing to do, it makes one read request and no write. The function next receives the stored host info, or the zero
// value, and returns the new one.
func Publish(ctx context.Context, store etcdapi.Store, members []joiner.Member, self joiner.ID, next func(before Info) Info) error {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return err
	}
	var stored []byte
	if i := slices.IndexFunc(keys, func(k etcdapi.Key) bool { return k.Name == Key(self) }); i >= 0 {
		stored = keys[i].Value
	}
	before, _ := Parse(stored)
	var errs []error
	if value := next(before).Value(); !bytes.Equal(value, stored) {
		errs = append(errs, store.Put(ctx, etcdapi.Key{Name: Key(self), Value: value}))
	}
	for _, k := range keys {
		if !slices.ContainsFunc(members, func(m joiner.Member) bool { return Key(m.ID) == k.Name }) {
			errs = append(errs, store.Delete(ctx, k.Name))
		}
	}
	return errors.Join(errs...)
}

// Amend updates a member's host info. It never creates the key, because the key's existence shows that the maintenance
// timer runs.
func Amend(ctx context.Context, store etcdapi.Store, member joiner.ID, change func(*Info)) error {
	k, err := store.Get(ctx, Key(member))
	note, valid := Parse(k.Value)
	if err != nil || !valid {
		return err
	}
	before := note.Value()
	change(&note)
	if k.Value = note.Value(); !bytes.Equal(k.Value, before) {
		_, err = store.PutIf(ctx, k) // do not overwrite a newer value
	}
	return err
}
