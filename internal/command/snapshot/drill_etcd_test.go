package snapshot

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// drillEtcd has five keys at revision 7, of which two are ours, and no other revision.
type drillEtcd struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
}

func (*drillEtcd) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	switch {
	case r.Revision != 7:
		return nil, rpctypes.ErrGRPCCompacted
	case strings.HasPrefix(string(r.Key), "_elastic-etcd"):
		return &pb.RangeResponse{Count: 2}, nil
	}
	return &pb.RangeResponse{Count: 5}, nil
}

func (*drillEtcd) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Version: "3.6.1"}, nil
}

func TestDrillFailsUnlessEtcdServesTheRevision(t *testing.T) {
	dir := tempDirIn(t, t.TempDir())
	socket, err := net.Listen("unix", fmt.Sprintf("/proc/self/fd/%d/%s", dir.locked.Fd(), clientSocket))
	if err != nil {
		t.Fatal(err)
	}

	api := grpc.NewServer()
	pb.RegisterKVServer(api, &drillEtcd{})
	pb.RegisterMaintenanceServer(api, &drillEtcd{})
	go func() { _ = api.Serve(socket) }()
	defer api.Stop()

	etcd := &server{dir: dir, running: t.Context()}
	if keys, version, err := etcd.read(7); keys != 3 || version != "3.6.1" || err != nil {
		t.Errorf("got %d keys from etcd %s: %v", keys, version, err)
	}

	if _, _, err := etcd.read(6); !errors.Is(err, rpctypes.ErrGRPCCompacted) {
		t.Errorf("a read that etcd rejects: %v", err)
	}
}

func drillProgram(t *testing.T, script string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFailedDrillLeavesNoData(t *testing.T) {
	etcds, findErr := FindEtcds(t.Context(), drillProgram(t, "echo etcd Version: 3.6.1"), nil)
	program, utlErr := etcdutl.Find(t.Context(), drillProgram(t,
		`case "$*" in *--data-dir*) echo keys >/proc/self/fd/4/db; echo bad page; exit 1;; esac; echo etcdutl version: 3.6`), false)
	file, openErr := os.Open(os.DevNull)
	if err := errors.Join(findErr, utlErr, openErr); err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	for text, c := range map[string]struct {
		snapshot snapfile.Snapshot
		code     int
	}{
		"bad page":   {snapfile.Snapshot{Members: []snapfile.Member{{ID: 1}}}, joiner.ExitNeedsHuman},
		"set TMPDIR": {snapfile.Snapshot{Size: 1 << 60}, joiner.ExitNotNow},
		"too old":    {snapfile.Snapshot{Etcd: v3(7)}, joiner.ExitNeedsHuman},
	} {
		d := Drill{File: file, Snapshot: c.snapshot, Etcdutl: program, Etcds: etcds, TempDir: t.TempDir()}
		err := d.Run(t.Context(), func(DrillResult) error { return nil })
		if exit.Code(err) != c.code || !strings.Contains(err.Error(), text) {
			t.Errorf("want %q, got status %d: %v", text, exit.Code(err), err)
		}
		if left, _ := os.ReadDir(d.TempDir); len(left) > 0 {
			t.Errorf("%s: left %v", text, left)
		}
	}
}

func TestDrillTurnsOffAuthAndAlarms(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	update := func(do func(*bbolt.Tx) error) {
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		if err == nil {
			err = errors.Join(db.Update(do), db.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	update(func(tx *bbolt.Tx) error {
		auth, _ := tx.CreateBucket([]byte("auth"))
		_, err := tx.CreateBucket([]byte("alarm"))
		return errors.Join(err, auth.Put([]byte("authEnabled"), []byte{1}))
	})

	if err := errors.Join(allowReads(path), allowReads(path)); err != nil {
		t.Fatal(err)
	}

	update(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("alarm")) != nil || tx.Bucket([]byte("auth")).Get([]byte("authEnabled"))[0] != 0 {
			return errors.New("etcd would refuse to read")
		}
		return nil
	})
}
