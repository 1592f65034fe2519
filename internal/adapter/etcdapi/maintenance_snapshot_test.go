package etcdapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// parts sends parts of a snapshot, and then ends with an error.
type parts struct {
	grpc.ServerStreamingClient[pb.SnapshotResponse]
	list []*pb.SnapshotResponse
	end  error
}

func (p *parts) Recv() (*pb.SnapshotResponse, error) {
	if len(p.list) == 0 {
		return nil, p.end
	}
	next := p.list[0]
	p.list = p.list[1:]
	return next, nil
}

// TestStream: a snapshot has exactly the size that the member announced.
func TestStream(t *testing.T) {
	hash, lost := bytes.Repeat([]byte{7}, 32), errors.New("connection lost")
	for name, c := range map[string]struct {
		left  uint64 // announced to follow the first part
		parts []string
		end   error
		want  string
	}{
		"whole":                  {4, []string{"ab", "cdef", string(hash)}, io.EOF, ""},
		"one part":               {0, []string{"ab", string(hash)}, io.EOF, ""},
		"the hash is missing":    {4, []string{"ab", "cdef"}, io.EOF, "sent 6 of 38 bytes"},
		"more than announced":    {2, []string{"ab", "cdef", string(hash)}, io.EOF, "more than the 36 bytes"},
		"the connection is lost": {4, []string{"ab", "cdef"}, lost, lost.Error()},
		"a size of nonsense":     {1 << 60, []string{"ab"}, io.EOF, "announces"},
		"nothing":                {0, nil, lost, lost.Error()},
	} {
		p := &parts{end: c.end}
		for i, blob := range c.parts {
			part := &pb.SnapshotResponse{Blob: []byte(blob)}
			if i == 0 {
				part.RemainingBytes = c.left
			}
			p.list = append(p.list, part)
		}
		s := &Stream{From: "n1", stream: p}
		s.ctx, s.cancel = context.WithCancelCause(t.Context())
		var got bytes.Buffer
		err := s.begin()
		if err == nil {
			_, err = s.WriteTo(&got)
		}
		s.Close()
		if c.want == "" && (err != nil || got.String() != strings.Join(c.parts, "")) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %q, %v", name, got.String(), err)
		}
	}
}
