package keysample

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// keysPerRequest is where CompareAll begins. It halves that if a response is too large.
const keysPerRequest = 1024

// CompareAll compares each key of a database, on which etcd may be running, with a member. After an error, the result has
// what it has found so far.
func (m Member) CompareAll(ctx context.Context, db changes.View) (found []divergence.KeyDifference, _ error) {
	disk, err := readAllKeys(db)
	if err != nil {
		return nil, err
	}

	// Each request has an end, because etcd walks its index up to there, whatever the limit is.
	names := slices.Sorted(maps.Keys(disk.Keys))
	revision, count := disk.Revision, keysPerRequest
	for from := "\x00"; ; {
		own, end := names[:min(count, len(names))], "\x00"
		if len(own) < len(names) {
			end = names[len(own)]
		}

		res, err := m.Range(ctx, &pb.RangeRequest{Key: []byte(from), RangeEnd: []byte(end), Revision: revision, Limit: int64(2 * count)})
		lacksRevision := errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) || errors.Is(rpctypes.Error(err), rpctypes.ErrFutureRev)
		switch {
		case lacksRevision && revision != 0:
			revision = 0
			continue
		case status.Code(err) == codes.ResourceExhausted && count > 1:
			count /= 2
			continue
		case err != nil:
			return found, err
		}

		var theirs []divergence.Key
		for _, kv := range res.Kvs {
			theirs = append(theirs, keyOf(kv))
		}
		if res.More && len(theirs) > 0 { // the member has many keys that the database lacks
			end = theirs[len(theirs)-1].Name + "\x00"
			covered, _ := slices.BinarySearch(own, end)
			own = own[:covered]
		}

		isLater := revision == 0 && res.Header.GetRevision() > disk.Revision
		found = append(found, disk.DifferencesTo(own, theirs, isLater)...)
		if end == "\x00" {
			return found, nil
		}
		from, names = end, names[len(own):]
	}
}

func readAllKeys(view changes.View) (disk divergence.Disk, err error) {
	err = view(func(db *io.SectionReader) (err error) {
		disk.Revision, err = keyspace.Last(db, db.Size())
		return err
	})
	if err != nil {
		return disk, err
	}

	var undecoded error
	disk.Keys = map[string]divergence.Key{}
	err = view.EachChange(0, disk.Revision, func(c keyspace.Change) bool {
		kv, err := c.Decode()
		switch {
		case err != nil:
			undecoded = err
		case c.Deleted:
			delete(disk.Keys, string(c.Key))
		default:
			disk.Keys[string(c.Key)] = keyOf(kv)
		}
		return err == nil
	})
	return disk, errors.Join(err, undecoded)
}
