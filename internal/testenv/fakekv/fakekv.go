// Package fakekv serves etcd's keys and their revisions from memory, and saves them as snapshots, for unit tests.
package fakekv

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// ClusterID is that of every Server.
const ClusterID joiner.ID = 0xc1

// Server is a cluster of one member.
type Server struct {
	pb.UnimplementedWatchServer

	t    *testing.T
	addr string

	mu                  sync.Mutex // protects the fields below
	events              []*mvccpb.Event
	revision, compacted int64
}

// Start returns a server at revision 1.
func Start(t *testing.T) *Server {
	s := &Server{t: t, revision: 1}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.addr = listener.Addr().String()
	server := grpc.NewServer()
	pb.RegisterKVServer(server, kvServer{s: s})
	pb.RegisterWatchServer(server, s)
	pb.RegisterMaintenanceServer(server, maintenanceServer{s: s})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return s
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Client connects to the server.
func (s *Server) Client(options ...grpc.DialOption) *keyhistory.Etcd {
	conn, err := grpc.NewClient(s.addr, append(options, grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	s.must(err)
	s.t.Cleanup(func() { conn.Close() })
	dial := func(context.Context, joiner.ID) (grpc.ClientConnInterface, error) { return conn, nil }
	return &keyhistory.Etcd{Cluster: joiner.Cluster{ID: ClusterID}, Dial: dial}
}

// Write commits one revision. KEY=VALUE is a put, with a lease if the value is "leased". KEY alone deletes that prefix.
func (s *Server) Write(changes ...string) (revision int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	for _, change := range changes {
		key, value, isPut := strings.Cut(change, "=")
		if isPut {
			s.put(&pb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: map[string]int64{"leased": 1}[value]})
		} else {
			s.remove([]byte(key), []byte(clientv3.GetPrefixRangeEnd(key)))
		}
	}
	return s.revision
}

func (s *Server) put(r *pb.PutRequest) {
	previous := append(s.at(s.revision, r.Key, nil), nil)[0]
	kv := &mvccpb.KeyValue{Key: r.Key, Value: r.Value, Lease: r.Lease, ModRevision: s.revision, Version: previous.GetVersion() + 1}
	s.events = append(s.events, &mvccpb.Event{Kv: kv})
}

func (s *Server) remove(key, end []byte) {
	for _, kv := range s.at(s.revision, key, end) {
		s.events = append(s.events, &mvccpb.Event{Type: mvccpb.DELETE, Kv: &mvccpb.KeyValue{Key: kv.Key, ModRevision: s.revision}})
	}
}

// Compact removes all but the current state.
func (s *Server) Compact() {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.at(s.revision, nil, []byte{0})
	s.events = slices.DeleteFunc(s.events, func(e *mvccpb.Event) bool { return !slices.Contains(current, e.Kv) })
	s.compacted = s.revision
}

// State returns the keys that begin with a slash, as words of the form KEY=VALUE.
func (s *Server) State() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return format.Join(s.at(s.revision, []byte("/"), []byte("0")), " ", func(kv *mvccpb.KeyValue) string { return fmt.Sprintf("%s=%s", kv.Key, kv.Value) })
}

func inRange(key, first, end []byte) bool {
	isBeforeEnd := string(end) == "\x00" || string(key) < string(end)
	return bytes.Equal(key, first) || (string(key) > string(first) && isBeforeEnd)
}

func (s *Server) at(revision int64, first, end []byte) []*mvccpb.KeyValue {
	found := keyhistory.Keys{}
	for _, e := range s.events {
		switch {
		case e.Kv.ModRevision > revision || !inRange(e.Kv.Key, first, end):
		case e.Type == mvccpb.DELETE:
			delete(found, string(e.Kv.Key))
		default:
			found[string(e.Kv.Key)] = e.Kv
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
}

type kvServer struct {
	pb.UnimplementedKVServer
	s *Server
}

func (k kvServer) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	s := k.s
	s.mu.Lock()
	defer s.mu.Unlock()
	revision := cmp.Or(r.Revision, s.revision)
	switch {
	case revision < s.compacted:
		return nil, rpctypes.ErrGRPCCompacted
	case revision > s.revision:
		return nil, rpctypes.ErrGRPCFutureRev
	}

	all := s.at(revision, r.Key, r.RangeEnd)
	n := min(len(all), cmp.Or(int(r.Limit), len(all)))
	return &pb.RangeResponse{Header: &pb.ResponseHeader{ClusterId: uint64(ClusterID), Revision: s.revision}, Kvs: all[:n], More: n < len(all)}, nil
}

// Txn compares only the revisions of keys.
func (k kvServer) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	s := k.s
	s.mu.Lock()
	defer s.mu.Unlock()
	hasFailed := slices.ContainsFunc(r.Compare, func(c *pb.Compare) bool {
		return append(s.at(s.revision, c.Key, nil), nil)[0].GetModRevision() != c.GetModRevision()
	})

	ops := r.Success
	if hasFailed {
		ops = r.Failure
	}

	if slices.ContainsFunc(ops, func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil }) {
		s.revision++
	}

	response := &pb.TxnResponse{Succeeded: !hasFailed}
	for _, op := range ops {
		switch op := op.Request.(type) {
		case *pb.RequestOp_RequestPut:
			s.put(op.RequestPut)
		case *pb.RequestOp_RequestDeleteRange:
			s.remove(op.RequestDeleteRange.Key, nil)
		case *pb.RequestOp_RequestRange:
			found := &pb.RangeResponse{Kvs: s.at(s.revision, op.RequestRange.Key, nil)}
			response.Responses = append(response.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: found}})
		}
	}

	return response, nil
}

// Watch sends only past events. Each new watcher after the first starts a round, in which every watcher gets one revision.
// The order of the watchers alternates, because in etcd it is random.
func (s *Server) Watch(stream pb.Watch_WatchServer) error {
	var watchers []*pb.WatchCreateRequest
	for {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		watchers = append(watchers, r.GetCreateRequest())
		if len(watchers) == 1 {
			continue
		}
		order := slices.All(watchers)
		if len(watchers)%2 == 0 {
			order = slices.Backward(watchers)
		}
		for id, w := range order {
			if events := s.advance(w); len(events) > 0 {
				_ = stream.Send(&pb.WatchResponse{WatchId: int64(id), Events: events}) // Recv fails too
			}
		}
	}
}

func (s *Server) advance(w *pb.WatchCreateRequest) (events []*mvccpb.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; len(events) == 0 && w.StartRevision <= s.revision; w.StartRevision++ {
		for _, e := range s.events {
			if e.Kv.ModRevision == w.StartRevision && inRange(e.Kv.Key, w.Key, w.RangeEnd) {
				events = append(events, e)
			}
		}
	}
	return events
}

// Save writes a daily snapshot with its manifest, and returns its path.
func (s *Server) Save(dir string, at time.Time, to ...age.Recipient) string {
	timeline, revision, err := s.Client().Timeline(s.t.Context(), 0)
	s.must(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	var file bytes.Buffer
	_, err = snapfile.Write(s.database(), 0, &file, to, nil)
	s.must(err)
	name := snapdir.Name{At: at, Cluster: ClusterID, Revision: revision, Encrypted: len(to) > 0}.String()
	m := backup.Manifest{Format: 1, Name: name, Cluster: ClusterID, Revision: revision, Time: at, Quorum: true, Timeline: timeline, Oldest: max(s.compacted, 1)}
	s.must(os.WriteFile(filepath.Join(dir, "."+name+".json"), m.Sign(nil), 0o600))
	s.must(os.WriteFile(filepath.Join(dir, name), file.Bytes(), 0o600))
	return filepath.Join(dir, name)
}

func (s *Server) database() *bytes.Buffer {
	db, err := bbolt.Open(filepath.Join(s.t.TempDir(), "db"), 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	s.must(err)
	defer db.Close()
	put := func(bucket string, key, value []byte) {
		s.must(db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			s.must(err)
			return b.Put(key, value)
		}))
	}

	put("members", []byte("1"), []byte(`{"id":1,"name":"n1","peerURLs":["http://127.0.0.1:2380"]}`))
	put("meta", []byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 1)) // as etcdutl leaves it
	put("meta", []byte("finishedCompactRev"), encodeRevision(s.compacted, 0))
	for i, e := range s.events {
		key := encodeRevision(e.Kv.ModRevision, i)
		if e.Type == mvccpb.DELETE {
			key = append(key, 't')
		}
		row, err := proto.Marshal(e.Kv)
		s.must(err)
		put("key", key, row)
	}

	var b bytes.Buffer
	s.must(db.View(func(tx *bbolt.Tx) error {
		_, err := tx.WriteTo(&b)
		return err
	}))

	hash := sha256.Sum256(b.Bytes())
	b.Write(hash[:])
	return &b
}

func encodeRevision(main int64, sub int) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(main)), '_'), uint64(sub))
}
