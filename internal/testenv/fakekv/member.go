package fakekv

import (
	"context"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// URL returns the client URL of the member, whose ID is 1.
func (s *Server) URL() string { return "http://" + s.addr }

// Flush writes the member's database into a data directory.
func (s *Server) Flush(dataDir string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, db := filepath.Join(dataDir, "member", "snap"), s.database().Bytes()
	s.must(os.MkdirAll(dir, 0o700))
	s.must(os.WriteFile(filepath.Join(dir, "db"), db[:len(db)-sha256.Size], 0o600))
}

type maintenanceServer struct {
	pb.UnimplementedMaintenanceServer
	s *Server
}

func (maintenanceServer) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: uint64(ClusterID), MemberId: 1}, Leader: 1, Version: "3.6.16"}, nil
}

func (m maintenanceServer) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	m.s.mu.Lock()
	defer m.s.mu.Unlock()
	db := m.s.database()
	pages := db.Next(db.Len() - sha256.Size)
	return errors.Join(stream.Send(&pb.SnapshotResponse{Blob: pages}), stream.Send(&pb.SnapshotResponse{Blob: db.Bytes()}))
}
