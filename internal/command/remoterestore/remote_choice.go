package remoterestore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// withChoice calls use for the snapshot to restore. A frequent one is checked here first,
// because the host gets the key of one file, and so cannot fall back to another. If the choice has changes, use gets
// the rebuilt snapshot.
func (remote Remote) withChoice(ctx context.Context, snapshots backup.Catalog,
	use func(choice backup.Choice, rebuilt *io.SectionReader) error) error {
	for {
		choice, err := remote.choose(ctx, snapshots)
		if err != nil {
			return err
		}

		mayFallBack := choice.IsFrequent() && remote.name == ""
		if !mayFallBack && !choice.NeedsRebuild() {
			return use(choice, nil)
		}

		var isIntact atomic.Bool
		source := choice.Source().WithOptionsOf(remote.readOptions())
		err = source.Read(ctx, func(db *io.SectionReader, _ snapfile.Snapshot) error {
			isIntact.Store(true)
			if choice.NeedsRebuild() {
				return use(choice, db)
			}
			return nil
		})

		isRefused := bucket.IsUnreadable(err) && bucket.IsFinal(err) // the host would not get it either
		switch {
		case isIntact.Load() && choice.NeedsRebuild():
			return err
		case ctx.Err() != nil:
			return interrupted(false)
		case isIntact.Load():
			return use(choice, nil)
		case !backup.IsOfFile(err) && choice.NeedsRebuild():
			return explainRebuild(choice, source, err)
		case !snapfile.IsDamage(err) && !isRefused && !choice.NeedsRebuild():
			// This machine may lack the room, and the host checks the snapshot anyway.
			remote.Host.Log().Warnf("the snapshot cannot be checked on this machine: %v", err)
			return use(choice, nil)
		case !mayFallBack:
			return remote.explainNamed(ctx, snapshots, err)
		}

		if snapshots, err = snapshots.SkipFailed(ctx, choice, remote.Query, err, remote.Host.Log()); err != nil {
			return err
		}
	}
}

// explainNamed returns the error of a local restore for the damage of a snapshot that the operator has named.
func (remote Remote) explainNamed(ctx context.Context, snapshots backup.Catalog, damage error) error {
	source, err := snapshots.Source(ctx, remote.name, remote.Query, remote.Host.Log())
	if err == nil {
		_, damage = source.Fallback(ctx, damage)
	}
	return damage
}

// revisionOf returns the revision that is restored.
func revisionOf(c backup.Choice) int64 { return cmp.Or(c.At.Revision, c.Revision) }

// storedMoment returns the value of rules.Request.At.
func storedMoment(m snapcatalog.Moment) string {
	switch {
	case m.IsLatest():
		return ""
	case m.Time.IsZero():
		return strconv.FormatInt(m.Revision, 10)
	}
	return m.Time.UTC().Format(time.RFC3339Nano)
}

// wantsOtherMoment reports whether --at differs from that of a request.
func (remote Remote) wantsOtherMoment(r rules.Request) bool {
	isSameRevision := remote.Query.At.Revision != 0 && remote.Query.At.Revision == r.Snapshot.Revision
	return !isSameRevision && storedMoment(remote.Query.At) != r.At
}

// SetArgument takes the argument of the command: "", the name of a snapshot, its URL, or the URL of its directory.
func (remote *Remote) SetArgument(text string) error {
	if !bucket.IsURL(text) {
		remote.name = cmp.Or(backup.NameInStore(text), text)
		return nil
	}

	at, err := bucket.Parse(text)
	if err != nil {
		return exit.Usagef("%w", err)
	}

	if at.Endpoint == "" { // a host would look there too
		at.Endpoint = remote.Mailbox.store.Location().Endpoint
	}

	from, name, err := backup.OpenBucket(at, remote.Host.Settings().Bucket)
	if err != nil {
		return exit.Usagef("%w", err)
	}

	remote.from = &from
	remote.name = name
	return nil
}

// choose returns the snapshot to restore. A store that cannot be read is an error, because it may have the latest one.
func (remote Remote) choose(ctx context.Context, snapshots backup.Catalog) (backup.Choice, error) {
	choice, err := snapshots.Choose(ctx, remote.name, remote.Query)
	if len(snapshots.Stores) > 1 && exit.Code(err) == joiner.ExitNotNow {
		err = exit.NotNow(fmt.Errorf("%w; the latest snapshot may be there: to look in only one place, pass its URL as the argument", err))
	}
	return choice, err
}

// stores returns the place that the operator has named, or else all places to which the group may have uploaded snapshots.
func (remote Remote) stores(offers []rules.Offer) ([]backup.Store, error) {
	if remote.from != nil {
		return []backup.Store{*remote.from}, nil
	}

	urls := []string{remote.SnapshotBucket} // first, because this machine may reach a bucket at another endpoint than the hosts
	for _, o := range offers {
		urls = append(urls, o.SnapshotBucket)
	}

	stores := []backup.Store{remote.Mailbox.Snapshots()}
	for _, url := range urls {
		at, err := backup.ParseBucket(url)
		if err != nil {
			return nil, err
		}
		if at == nil {
			continue
		}
		b, _, err := backup.OpenBucket(*at, remote.Host.Settings().Bucket)
		if err != nil {
			return nil, exit.Usagef("the bucket for snapshots: %w", err)
		}
		if !slices.ContainsFunc(stores, func(s backup.Store) bool { return s.SignedAs() == b.SignedAs() }) {
			stores = append(stores, b)
		}
	}

	return stores, nil
}

// directoryOf returns the rules.Snapshot.Directory of a store.
func (m *Mailbox) directoryOf(s backup.Store) string {
	b, isBucket := s.(backup.Bucket)
	if !isBucket || b.SignedAs() == m.Snapshots().SignedAs() {
		return ""
	}
	at := b.Objects.Location()
	at.Endpoint = ""
	return at.String()
}
