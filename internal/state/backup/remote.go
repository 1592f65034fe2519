package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/snapshot"
)

// RemoteDir is the directory of the snapshots below the URL of a token.
const RemoteDir = "snapshots"

const (
	// maxListed is enough for a snapshot every hour for five years.
	maxListed = 100_000
	// maxUnverified limits the requests that forged manifests can cause.
	maxUnverified = 100
)

// Remote is a directory of encrypted snapshots in a bucket, each with its Manifest.
type Remote struct {
	Store *bucket.Store
	Keys  rollout.Keys // each of them signs a manifest, and one is enough to verify it
}

// RemoteOfToken returns the snapshots beside a token.
func RemoteOfToken(token *bucket.Store, keys rollout.Keys) Remote {
	return Remote{token.Sub(RemoteDir), keys}
}

// OpenRemote returns the snapshots at a location, which is a token or another prefix, the RemoteDir below it, or one
// snapshot. Only in the last case does it return a name.
func OpenRemote(at bucket.Location, c bucket.Config, keys rollout.Keys) (r Remote, name string, err error) {
	dir, name := splitLocation(at)
	store, err := bucket.Open(dir, c)
	return Remote{store, keys}, name, err
}

func splitLocation(at bucket.Location) (dir bucket.Location, name string) {
	switch parent, last := path.Split(at.Prefix); {
	case strings.HasSuffix(last, ".db.age"), strings.HasSuffix(last, ".db"):
		at.Prefix, name = strings.TrimSuffix(parent, "/"), last
	case last != RemoteDir:
		at = at.Join(RemoteDir)
	}
	return at, name
}

// URL returns the URL of a snapshot.
func (r Remote) URL(name string) string { return r.Store.Location().Join(name).String() }

// The errors of a Remote, besides those of the store.
var (
	ErrNoSnapshot = errors.New("there is no snapshot")
	ErrUnverified = errors.New("cannot be verified")
)

// Manifest returns the verified manifest of a snapshot. With ErrUnverified, it returns what the manifest claims.
func (r Remote) Manifest(ctx context.Context, name string) (Manifest, error) {
	o, err := r.Store.Get(ctx, name+manifestSuffix, maxManifest)
	if err != nil {
		return Manifest{}, exit.NotNow(err)
	}
	m, err := verifyManifest(r.Keys, r.Store.Location().Path(), name, o.Data)
	if o.Version == bucket.Absent {
		err = bucket.ErrAbsent
	}
	if isOfOtherSecret(err) {
		err = fmt.Errorf("%w (if that is a former secret of this cluster, pass it as --former-secret-file)", err)
	}
	if err != nil {
		return m, exit.Refused(fmt.Errorf("the manifest of %s %w: %w", format.Printable(name), ErrUnverified, err))
	}
	return m, nil
}

func isOfOtherSecret(err error) bool {
	e, is := errors.AsType[*rollout.SignatureError](err)
	return is && len(e.Signers) > 0 && !slices.Contains(e.Signers, e.MissingSecret)
}

// Choice is the latest snapshot of a Remote.
type Choice struct {
	Manifest
	// Warnings name the snapshots that may be more recent. The operator must see them before a restore.
	Warnings []string
}

// Latest returns the verified snapshot with the highest revision. The time does not decide, because a member without
// a quorum may upload older data later.
func (r Remote) Latest(ctx context.Context) (Choice, error) {
	all, err := r.list(ctx)
	if err != nil {
		return Choice{}, err
	}
	var firstErr error
	for i, s := range all[:min(len(all), maxUnverified)] {
		m, err := r.Manifest(ctx, s.object)
		if errors.Is(err, ErrUnverified) {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		if err != nil {
			return Choice{}, err
		}
		return Choice{m, warningsAbout(all, i, firstErr)}, nil
	}
	return Choice{}, firstErr
}

// warningsAbout returns the doubts about all[chosen]. The snapshots before it could not be verified.
func warningsAbout(all []listedSnapshot, chosen int, firstErr error) (warnings []string) {
	s := all[chosen]
	if all[0].Revision > s.Revision {
		warnings = append(warnings, fmt.Sprintf("a snapshot that claims a higher revision than %d is ignored, because %v", s.Revision, firstErr))
	}
	last := slices.MaxFunc(all[chosen:], func(a, b listedSnapshot) int { return a.At.Compare(b.At) })
	if last.Cluster != s.Cluster {
		warnings = append(warnings, fmt.Sprintf("%s claims to be more recent, but is ignored, "+
			"because it is of another cluster and has no higher revision", last.object))
	}
	return warnings
}

// listedSnapshot is what the name of an object claims.
type listedSnapshot struct {
	snapshot.Name
	object string
}

// list returns at least one snapshot, the highest revision first.
func (r Remote) list(ctx context.Context) (all []listedSnapshot, err error) {
	objects, err := r.Store.List(ctx, maxListed)
	if err != nil {
		return nil, exit.NotNow(err)
	}
	if len(objects) == maxListed {
		return nil, exit.Refused(fmt.Errorf("%s has too many objects to find the latest snapshot: name one", r.Store.Location().Path()))
	}
	for _, o := range objects {
		if n, ok := snapfile.ParseName(o.Name); ok && n.Encrypted {
			all = append(all, listedSnapshot{n, o.Name})
		}
	}
	if len(all) == 0 {
		return nil, exit.Refused(r.errNoSnapshot())
	}
	slices.SortStableFunc(all, func(a, b listedSnapshot) int { return cmp.Or(cmp.Compare(b.Revision, a.Revision), b.At.Compare(a.At)) })
	return all, nil
}

func (r Remote) errNoSnapshot() error {
	at := r.Store.Location()
	err := fmt.Errorf("%w in %s", ErrNoSnapshot, at.Path())
	if buckettoken.SizeOf(path.Base(path.Dir(at.Prefix))) > 0 {
		return err
	}
	return fmt.Errorf("%w: if the token is in this bucket, as for a group, pass the token's whole URL, which discovery new has printed", err)
}
