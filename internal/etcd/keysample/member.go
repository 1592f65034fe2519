// Package keysample reads a few keys from the members of a cluster and from a data directory, and has package
// divergence compare them. It writes nothing, and adds no entry to the raft log.
//
// The aim is to detect copies of the data that have the same cluster ID but another history, as after two bootstraps
// from one list of hosts. All members of a cluster have the same keys at the same revision, so one key that differs
// proves that.
//
// A sample is what one member returns at one revision: a few keys by name, and a page, which is the first keys of the
// whole key space. A row is an entry of the database, which records one put or one deletion.
package keysample

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Member is a running voter.
type Member struct {
	ID joiner.ID
	// Range must fail if another member responds.
	Range func(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error)
}

// pageLimits are tried in turn until a page fits into a response. The first covers all keys of a few Patroni clusters.
var pageLimits = []int64{64, 4}

// sampleTimeout limits all requests for one sample together.
const sampleTimeout = 2 * time.Second

// query says which keys a sample has.
type query struct {
	revision  int64 // 0 for the latest
	names     []string
	hasPage   bool
	createdBy int64 // unless it is 0, the page omits the keys that were created after this revision
}

var errNoResponse = errors.New("the member has responded to no request")

// sampling is one sample that is being read.
type sampling struct {
	query
	member Member
	sample divergence.Sample
}

// sample sends single requests and no transaction, because etcd before 3.5.5 panics if a read-only transaction is
// canceled, and because the user may be allowed to read only some of the keys.
func (m Member) sample(ctx context.Context, q query) (divergence.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()

	responses := map[divergence.Request]divergence.Response{}
	s := &sampling{q, m, divergence.Sample{Member: m.ID, Revision: q.revision, Responses: responses}}

	switch err := s.readAll(ctx); {
	case errors.Is(err, rpctypes.ErrFutureRev):
		return divergence.Sample{Member: m.ID, Revision: q.revision, IsBehind: true}, nil
	case err != nil:
		return divergence.Sample{}, err
	case len(responses) == 0:
		return divergence.Sample{}, errNoResponse
	}
	return s.sample, nil
}

func (s *sampling) readAll(ctx context.Context) error {
	page, err := s.readPage(ctx)
	if err != nil {
		return err
	}

	hasAllKeys := page != nil && page.Count == int64(len(page.Keys))
	for _, name := range s.names {
		request := divergence.Request{Name: name}
		if hasAllKeys {
			keys := filter.Keep(page.Keys, func(k divergence.Key) bool { return k.Name == name })
			s.sample.Responses[request] = divergence.Response{Keys: keys, Count: int64(len(keys))}
			continue
		}
		if _, err := s.read(ctx, request, &pb.RangeRequest{Key: []byte(name)}); err != nil {
			return err
		}
	}
	return nil
}

func (s *sampling) readPage(ctx context.Context) (*divergence.Response, error) {
	if !s.hasPage {
		return nil, nil
	}

	for _, limit := range pageLimits {
		allKeys := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Limit: limit, MaxCreateRevision: s.createdBy}
		page, err := s.read(ctx, divergence.Request{Limit: limit}, allKeys)
		if page != nil || err != nil {
			return page, err
		}
	}
	return nil, nil
}

// read adds a response to the sample. It returns nil if the request is denied, or if the response is too large.
//
// Every read is linearizable, so a member that merely lags catches up before it responds.
func (s *sampling) read(ctx context.Context, as divergence.Request, r *pb.RangeRequest) (*divergence.Response, error) {
	r.Revision = s.sample.Revision
	res, err := s.member.Range(ctx, r)
	if code := status.Code(err); code == codes.PermissionDenied || code == codes.ResourceExhausted {
		return nil, nil
	}
	if err != nil {
		return nil, rpctypes.Error(err)
	}

	response := divergence.Response{Count: res.Count}
	for _, kv := range res.Kvs {
		response.Keys = append(response.Keys, keyOf(kv))
	}

	s.sample.Responses[as] = response
	if s.sample.Revision == 0 {
		s.sample.Revision = res.Header.GetRevision()
	}
	return &response, nil
}

func keyOf(kv *mvccpb.KeyValue) divergence.Key {
	return divergence.Key{
		Name:     string(kv.Key),
		Created:  kv.CreateRevision,
		Modified: kv.ModRevision,
		Value:    sha256.Sum256(kv.Value),
	}
}

// sampleAll asks the members concurrently, and omits those that fail.
func sampleAll(members []Member, sample func(Member) (divergence.Sample, error)) []divergence.Sample {
	samples := make([]divergence.Sample, len(members))
	var reads sync.WaitGroup
	for i, m := range members {
		reads.Go(func() {
			if s, err := sample(m); err == nil {
				samples[i] = s
			}
		})
	}

	reads.Wait()
	return slices.DeleteFunc(samples, func(s divergence.Sample) bool { return s.Member == 0 })
}
