// Package tokenstore keeps a discovery token in an S3 bucket. Package buckettoken has the rules.
//
// The token is the list of the hosts' registrations. Its first entries are the slots of the initial members, and its
// origin is the ID of the cluster that those have bootstrapped. A second object, the marker, shows that this cluster
// has formed, and is the heartbeat of its members. If both objects are lost, the manifests of the snapshots beside them
// still name the origin.
package tokenstore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source is the discovery source of a token in a bucket. Only Read and Heartbeat are safe for concurrent use.
type Source struct {
	// Keys returns the keys that sign and verify the marker. There are none without a secret.
	Keys func() signed.Keys

	store *bucket.Store
	ref   buckettoken.Ref

	origin       joiner.ID // according to the last successful Look; 0 if the token had free slots
	round        uint64    // the round in which this host has found no slot
	waitingSince time.Time // since when; zero if it is not waiting for a slot
}

// Open returns the source of the token whose objects are in store. It sends no request.
func Open(store *bucket.Store) (*Source, error) {
	at := store.Location()
	size := buckettoken.SizeOf(path.Base(at.Prefix))
	if size == 0 {
		return nil, advice.Errorf("this is not the whole URL of a token, which ends in SIZE-RANDOM: to create one, " +
			"run `elastic-etcd discovery new --server s3://BUCKET/PREFIX`")
	}
	return &Source{Keys: func() signed.Keys { return nil }, store: store, ref: buckettoken.Ref{URL: at.Path(), Size: size}}, nil
}

// Heartbeat reads the marker.
func (s *Source) Heartbeat(ctx context.Context) (buckettoken.Heartbeat, error) {
	o, err := s.store.Get(ctx, buckettoken.MarkerObject, buckettoken.MaxObjectSize)
	return s.parseMarker(o), err
}

func (s *Source) parseMarker(o bucket.Object) buckettoken.Heartbeat {
	if o.Version == bucket.Absent {
		return buckettoken.Heartbeat{}
	}
	return s.ref.ParseMarker(s.Keys(), o.Data, o.Age)
}

// Read reads the token, the marker and, if necessary, the snapshots.
func (s *Source) Read(ctx context.Context) (buckettoken.State, error) {
	state := buckettoken.State{Ref: s.ref}
	o, err := s.store.Get(ctx, buckettoken.TokenObject, buckettoken.MaxObjectSize)
	if err != nil {
		return state, err
	}
	state.Token = s.ref.ParseToken(o.Data)
	if state.Heartbeat, err = s.Heartbeat(ctx); err != nil || !state.NeedsSnapshots() {
		return state, err
	}
	state.HasSnapshots, state.SnapshotOrigin, err = s.readSnapshots(ctx)
	return state, err
}

// Look implements discovery.Source. No failure is final, because a permission may arrive late, and members repair the token.
func (s *Source) Look(ctx context.Context) joiner.Discovery {
	state, err := s.Read(ctx)
	if err != nil {
		return joiner.Discovery{Kind: joiner.KindBucket, Token: s.ref.URL, Error: err.Error()}
	}
	d := state.Discovery()
	if d.Error == "" {
		s.origin = state.Origin()
	}
	return d
}

// Register implements discovery.Source. It takes the slot of an initial member only if the last Look found one free, so
// that a member cannot take one if the bucket is set back in between.
func (s *Source) Register(ctx context.Context, e joiner.Entry) error {
	if s.origin != 0 {
		return s.update(ctx, func(t *buckettoken.Token) *buckettoken.Token { return s.ref.Append(t, s.origin, e) })
	}
	var noSlot error
	err := s.update(ctx, func(t *buckettoken.Token) (next *buckettoken.Token) {
		next, noSlot = s.ref.Claim(t, e, t != nil && s.waitedIn(t.Round) >= buckettoken.RoundTime)
		return next
	})
	if err != nil {
		return err
	}
	return noSlot
}

// waitedIn returns how long ago this host first tried to register in a round.
func (s *Source) waitedIn(round uint64) time.Duration {
	if s.waitingSince.IsZero() || round != s.round {
		s.round = round
		s.waitingSince = time.Now()
	}
	return time.Since(s.waitingSince)
}

// Forget deletes the registration of a former member.
func (s *Source) Forget(ctx context.Context, e joiner.Entry) error {
	return s.update(ctx, func(t *buckettoken.Token) *buckettoken.Token { return s.ref.Forget(t, e) })
}

// Forgettable returns nil, because Forget can delete an entry with any key.
func (s *Source) Forgettable(joiner.Entry) error { return nil }

// update applies a rule to the token by compare-and-swap.
func (s *Source) update(ctx context.Context, rule func(*buckettoken.Token) *buckettoken.Token) error {
	return s.store.Update(ctx, buckettoken.TokenObject, buckettoken.MaxObjectSize, func(o bucket.Object) ([]byte, error) {
		if t := rule(s.ref.ParseToken(o.Data)); t != nil {
			return t.Encode(), nil
		}
		return nil, nil
	})
}

// Beat says what a member does to the bucket.
type Beat struct {
	Member joiner.RunningMember
	Stops  bool // its host is powering off
	DryRun bool
}

// Beat writes the marker if that is due, and then repairs the token if necessary. It returns the names of the objects that
// were missing, damaged or outdated.
func (s *Source) Beat(ctx context.Context, b Beat) (repaired []string, err error) {
	state, err := s.Read(ctx)
	if err != nil {
		return nil, err
	}

	marker, origin, err := state.Beat(b.Member, b.Stops)
	if err != nil {
		return nil, err
	}

	if !state.Heartbeat.Verified {
		repaired = append(repaired, buckettoken.MarkerObject)
	}

	if marker != nil && !b.DryRun {
		err = s.store.Update(ctx, buckettoken.MarkerObject, buckettoken.MaxObjectSize, func(o bucket.Object) (data []byte, err error) {
			state.Heartbeat = s.parseMarker(o)
			if marker, origin, err = state.Beat(b.Member, b.Stops); marker != nil {
				data = marker.Encode(s.Keys())
			}
			return data, err
		})
	}

	if err != nil || !state.NeedsRepair(origin) {
		return repaired, err
	}

	if !b.DryRun {
		err = s.update(ctx, func(t *buckettoken.Token) *buckettoken.Token {
			return s.ref.Append(t, origin, b.Member.Registrations...)
		})
	}

	if err != nil {
		return repaired, fmt.Errorf("repair the token: %w", err)
	}

	return append(repaired, buckettoken.TokenObject), nil
}

// maxListed is one page of a listing. The manifests of a token name the same origin, so any of them will do.
const maxListed = 1000

// HasNoSnapshots reports whether the directory of the snapshots can be listed, and is empty.
func (s *Source) HasNoSnapshots(ctx context.Context) bool {
	objects, err := s.store.Sub(buckettoken.SnapshotsDir).List(ctx, 1)
	return err == nil && len(objects) == 0
}

// readSnapshots reports whether there are snapshots, and returns the origin that a manifest names, or 0. It does not verify
// the manifest, because whoever can forge one can also write the token, which is not signed.
func (s *Source) readSnapshots(ctx context.Context) (exist bool, origin joiner.ID, err error) {
	dir := s.store.Sub(buckettoken.SnapshotsDir)
	objects, err := dir.List(ctx, maxListed)
	exist = len(objects) > 0
	manifests := slices.DeleteFunc(objects, func(o bucket.Listed) bool { return !strings.HasSuffix(o.Name, ".json") })
	if len(manifests) == 0 {
		return exist, 0, err
	}

	latest := slices.MaxFunc(manifests, func(a, b bucket.Listed) int { return a.Modified.Compare(b.Modified) })
	o, err := dir.Get(ctx, latest.Name, buckettoken.MaxObjectSize)
	var envelope struct{ Payload string }
	var manifest struct{ Origin, Cluster joiner.ID }
	if json.Unmarshal(o.Data, &envelope) != nil || json.Unmarshal([]byte(envelope.Payload), &manifest) != nil {
		return true, 0, err
	}

	return true, cmp.Or(manifest.Origin, manifest.Cluster), nil
}
