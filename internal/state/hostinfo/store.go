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

// ReadAll returns the notes of a cluster by their members, of which some may be gone.
func ReadAll(ctx context.Context, store etcdapi.Store) (map[joiner.ID]Note, error) {
	keys, err := store.List(ctx, Prefix)
	if err != nil {
		return nil, err
	}
	notes := map[joiner.ID]Note{}
	for _, k := range keys {
		member, err := joiner.ParseID(strings.TrimPrefix(k.Name, Prefix))
		if note, valid := Parse(k.Value); valid && err == nil {
			notes[member] = note
		}
	}
	return notes, nil
}

// Publish stores the note of a member unless the cluster has it already, and deletes the notes of
// members that are gone. If there is nothing to do, it costs one read and no entry in the log.
// next gets the stored note, or the zero value.
func Publish(ctx context.Context, store etcdapi.Store, members []joiner.Member, self joiner.ID, next func(before Note) Note) error {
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

// Amend changes the note of a member. It writes no first one, which would claim that the timer runs.
func Amend(ctx context.Context, store etcdapi.Store, member joiner.ID, change func(*Note)) error {
	k, err := store.Get(ctx, Key(member))
	note, valid := Parse(k.Value)
	if err != nil || !valid {
		return err
	}
	before := note.Value()
	change(&note)
	if k.Value = note.Value(); !bytes.Equal(k.Value, before) {
		_, err = store.PutIf(ctx, k) // a note that is newer stays
	}
	return err
}
