package conformance

import (
	"context"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// hasDefect reports whether the table lists a defect for a pinned version.
func hasDefect(name, version string) bool {
	full, _ := etcds.Full(version) // the harness reports an unknown version
	release, _ := joiner.ParseRelease(full)
	return slices.ContainsFunc(joiner.Defects(), func(d joiner.Defect) bool { return d.Name == name && d.Affects(release) })
}

// TestTxnDiverges checks the table of defects against real servers. The defect is that only the member which receives a
// transaction checks its reads.
func TestTxnDiverges(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4.34", scenario.FixedEtcd, "3.6.18", "3.7.5"} {
		checkDefect(t, "txn-diverges", version, txnDiverges, hasDefect("txn-diverges", version))
	}
}

func txnDiverges(s *scenario.Scenario, version string) bool {
	hosts := s.Lab.Hosts(2, version)
	s.Lab.Found(hosts...)
	hosts[0].Put("key", "first")
	hosts[0].Put("key", "second")
	c, now := hosts[0].Client(), hosts[0].Revision()
	if _, err := c.Compact(s.Context(), now); err != nil {
		s.Fatal(err)
	}
	if _, err := c.Txn(s.Context()).Then(clientv3.OpPut("key", "refused"), clientv3.OpGet("key", clientv3.WithRev(now-1))).Commit(); err == nil {
		s.Fatal("etcd reads a compacted revision")
	}
	return hosts[0].Get("key") != hosts[1].Get("key")
}

// TestWatchLeaks checks the table of defects against real servers. An application watches all keys from one inside its
// prefix onwards. With the defect, it receives events for keys outside that prefix.
func TestWatchLeaks(t *testing.T) {
	slots.Parallel(t)
	for _, version := range append(etcds.WithDefects(), "3.4.34", scenario.FixedEtcd, "3.7.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.NewSecretCluster(t, 1, version)
			s.Bootstrap()
			h := s.Hosts[0]
			app := s.AddClient(h, "app", "--prefix=/app/")
			s.Want(s.RunElastic(h, "auth", "enable"), 0)
			put, err := s.Admin(h).Put(t.Context(), "/other", "private")
			if err != nil {
				t.Fatal(err)
			}

			client := s.Dial(h, s.TLSConfig(app.CACert, app.Cert, app.Key), app.Name, s.ReadFile(app.PasswordFile))
			var answer clientv3.WatchResponse
			s.Lab.WaitFor("an answer to the watch", func(ctx context.Context) error {
				answer = <-client.Watch(ctx, "/app/key", clientv3.WithFromKey(), clientv3.WithRev(put.Header.Revision))
				return ctx.Err()
			})

			if leaks, want := len(answer.Events) > 0, hasDefect("watch-leaks", version); leaks != want {
				t.Errorf("the watch leaks: %t, want %t: %+v", leaks, want, answer)
			}
		})
	}
}

// TestRangeLeaks checks the table of defects against real servers. An application reads one key inside its prefix, with a range
// end that is present but empty. With the defect, it receives keys outside that prefix.
func TestRangeLeaks(t *testing.T) {
	slots.Parallel(t)
	for _, version := range append(etcds.WithDefects(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.NewSecretCluster(t, 1, version)
			s.Bootstrap()
			h := s.Hosts[0]
			app := s.AddClient(h, "app", "--prefix=/app/")
			s.Want(s.RunElastic(h, "auth", "enable"), 0)
			if _, err := s.Admin(h).Put(t.Context(), "/other", "private"); err != nil {
				t.Fatal(err)
			}

			// The encoder omits an empty field, so this adds its bytes: field 2, with a length of zero.
			request := &pb.RangeRequest{Key: []byte("/app/key")}
			request.ProtoReflect().SetUnknown([]byte{0x12, 0})
			client := s.Dial(h, s.TLSConfig(app.CACert, app.Cert, app.Key), app.Name, s.ReadFile(app.PasswordFile))
			answer, err := pb.NewKVClient(client.ActiveConnection()).Range(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}

			leaks := len(answer.Kvs) > 0
			if want := hasDefect("range-leaks", version); leaks != want {
				t.Errorf("the read leaks: %t, want %t", leaks, want)
			}

			if warned := strings.Contains(app.Log, "(range-leaks)"); warned != leaks {
				t.Errorf("client add has warned: %t, want %t: %s", warned, leaks, app.Log)
			}
		})
	}
}

// TestDefragUnsynced checks the table of defects against the system calls of real servers.
func TestDefragUnsynced(t *testing.T) {
	need.Programs(t, "counting calls of fsync", "strace")
	slots.Parallel(t)
	for _, version := range append(etcds.WithDefects(), etcds.Since("3.4")...) {
		checkDefect(t, "defrag-unsynced", version, leavesDefragUnsynced, hasDefect("defrag-unsynced", version))
	}
}

func leavesDefragUnsynced(s *scenario.Scenario, version string) bool {
	h := s.Lab.Host(version)
	strace, count := h.TraceDirSyncs()
	h.Wrapper = strace
	s.Lab.Found(h)

	before := count()
	if _, err := h.Client().Defragment(s.Context(), h.ClientURL()); err != nil {
		s.Fatal(err)
	}
	return count() == before
}
