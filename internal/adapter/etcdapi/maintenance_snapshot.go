package etcdapi

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"

	"github.com/sttts/elastic-etcd/joiner"
)

// stallTimeout is how long a member may send nothing during a snapshot.
const stallTimeout = 30 * time.Second

// Stream is a snapshot of the database that a member is sending. The caller must close it.
type Stream struct {
	Size   int64 // in bytes, as the member announced it, with the hash at the end
	From   string
	Member joiner.ID

	first  []byte
	stream grpc.ServerStreamingClient[pb.SnapshotResponse]
	cancel context.CancelCauseFunc
	ctx    context.Context
}

// Snapshot requests a snapshot of the database from the first of these members that can send one. The
// snapshot contains every write that was acknowledged before the call. An earlier Look must have found the
// cluster. etcd 2.3 cannot send snapshots.
func (a *API) Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*Stream, error) {
	_, leaderPorts, others := a.cache.clientsOf(cluster)
	var candidates []answer
	for ans := range askAll(ctx, append(leaderPorts, others...), a.prober.ask) {
		if ans.checkQuorum(cluster) == nil && slices.Contains(from, ans.member) {
			candidates = append(candidates, ans)
		}
	}

	slices.SortFunc(candidates, func(a, b answer) int { return slices.Index(from, a.member) - slices.Index(from, b.member) })
	errs := []error{fmt.Errorf("no healthy member of cluster %s sends a snapshot", cluster)}
	for _, ans := range candidates {
		s, err := a.conns.snapshotFrom(ctx, ans, false)
		if err == nil {
			return s, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", ans.url, err))
	}

	return nil, joinErrors(errs)
}

// SnapshotWithoutQuorum requests a snapshot from the member at these client URLs, as far as it has applied the log. That
// fails if a password is needed, because etcd cannot check one without a quorum.
func (a *API) SnapshotWithoutQuorum(ctx context.Context, cluster, member joiner.ID, urls []string) (*Stream, error) {
	errs := []error{fmt.Errorf("member %s sends no snapshot", member)}
	for _, at := range slices.DeleteFunc(parseEndpoints(clientPort, urls), a.addrs.refusesPlain) {
		s, err := a.conns.snapshotFrom(ctx, answer{endpoint: at, cluster: cluster, member: member}, true)
		if err == nil {
			return s, nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", at.url, err))
	}
	return nil, joinErrors(errs)
}

func (c *conns) snapshotFrom(ctx context.Context, ans answer, serializable bool) (*Stream, error) {
	server, err := c.grpc.get(ans.url)
	if err != nil {
		return nil, err
	}

	if err := server.awaitRead(ctx, ans.cluster, serializable); err != nil {
		return nil, err
	}

	if err := c.logInAsRoot(ctx, server); err != nil {
		return nil, err
	}

	s := &Stream{From: ans.url, Member: ans.member}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	if s.stream, err = server.snapshots.Snapshot(s.ctx, &pb.SnapshotRequest{}, grpc.ForceCodecV2(newChunkCodec())); err == nil {
		err = s.begin()
	}

	if err != nil {
		err = cause(s.ctx, err)
		s.Close()
		return nil, err
	}

	return s, nil
}

// chunkCodec decodes the chunks of one snapshot in a buffer of its own. They are a few bytes larger than 32 KiB, so gRPC
// would take a buffer of 1 MiB from its pool for each, and clear all of it.
type chunkCodec struct {
	encoding.CodecV2
	buffer mem.SliceBuffer
}

func newChunkCodec() *chunkCodec { return &chunkCodec{CodecV2: encoding.GetCodecV2(proto.Name)} }

// Name is empty, so that the request has the same content type as all others.
func (*chunkCodec) Name() string { return "" }

func (c *chunkCodec) Unmarshal(data mem.BufferSlice, message any) error {
	c.buffer = slices.Grow(c.buffer[:0], data.Len())[:data.Len()]
	data.CopyTo(c.buffer)
	return c.CodecV2.Unmarshal(mem.BufferSlice{c.buffer}, message)
}

// awaitRead checks the cluster of a member. Unless the read is serializable, it returns only after the member has applied
// every write that the cluster has acknowledged.
func (c v3Client) awaitRead(ctx context.Context, cluster joiner.ID, serializable bool) error {
	ctx, stop := withTimeout(ctx, changeTimeout)
	defer stop()
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(membershipLockKey), KeysOnly: true, Serializable: serializable})
	switch {
	case err != nil:
		return cause(ctx, err)
	case joiner.ID(res.Header.GetClusterId()) != cluster:
		return fmt.Errorf("it is in cluster %s", joiner.ID(res.Header.GetClusterId()))
	}
	return nil
}

// logInAsRoot obtains a token for the snapshot stream, because a stream does not log in by itself. It makes
// a call that needs the role root, as a snapshot does. A plain read might not trigger a login, because the
// user of the client certificate may be allowed to read.
func (c *conns) logInAsRoot(ctx context.Context, server v3Client) error {
	if !c.credentials.hasUser() {
		return nil
	}
	ctx, cancel := c.withProbeTimeout(ctx)
	defer cancel()
	return cause(ctx, server.checkRootRole(ctx))
}

// begin reads the first chunk, which includes the number of remaining bytes.
func (s *Stream) begin() error {
	part, err := s.next()
	if err != nil {
		return err
	}
	const most = 1 << 50 // bytes
	if part.RemainingBytes > most {
		return fmt.Errorf("it announces %d bytes", part.RemainingBytes)
	}
	s.first = part.Blob
	s.Size = int64(len(part.Blob)) + int64(part.RemainingBytes) + sha256.Size
	return nil
}

// next returns the next part. It fails if the member stalls.
func (s *Stream) next() (*pb.SnapshotResponse, error) {
	stalled := time.AfterFunc(stallTimeout, func() {
		s.cancel(fmt.Errorf("it sent nothing for %s", stallTimeout))
	})
	defer stalled.Stop()
	part, err := s.stream.Recv()
	if err != nil && !errors.Is(err, io.EOF) {
		err = cause(s.ctx, err)
	}
	return part, err
}

// WriteTo writes the whole snapshot. It fails if the member sends more or less than it
// announced.
func (s *Stream) WriteTo(w io.Writer) (n int64, err error) {
	for part := s.first; ; {
		if n+int64(len(part)) > s.Size {
			return n, fmt.Errorf("%s sends more than the %d bytes that it announced", s.From, s.Size)
		}
		written, err := w.Write(part)
		n += int64(written)
		if err != nil {
			return n, err
		}
		more, err := s.next()
		switch {
		case errors.Is(err, io.EOF) && n == s.Size:
			return n, nil
		case errors.Is(err, io.EOF):
			return n, fmt.Errorf("%s sent %d of %d bytes", s.From, n, s.Size)
		case err != nil:
			return n, fmt.Errorf("snapshot from %s: %w", s.From, err)
		}
		part = more.Blob
	}
}

// Close cancels the request.
func (s *Stream) Close() { s.cancel(nil) }
