package e2e

import (
	"context"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/joiner"
)

// hasDefect reports whether the table lists a defect for a release.
func hasDefect(name, version string) bool {
	release, _ := joiner.ParseRelease(version)
	return slices.ContainsFunc(joiner.Defects(), func(d joiner.Defect) bool { return d.Name == name && d.Affects(release) })
}

// TestTxnDiverges holds the table to real servers. Only the member that gets a transaction checks its reads.
func TestTxnDiverges(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.4.34", mended, "3.6.16", "3.7.3"} {
		holdTo(t, "txn-diverges", version, txnDiverges, hasDefect("txn-diverges", version))
	}
}

func txnDiverges(s *site, version string) bool {
	hosts := s.lab.Hosts(2, version)
	s.lab.Found(hosts...)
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

// TestWatchLeaks holds the table to real servers. An application watches from a key of its prefix on.
func TestWatchLeaks(t *testing.T) {
	t.Parallel()
	for _, version := range append(etcds.WithDefects(), "3.4.34", mended, "3.7.3") {
		t.Run(version, func(t *testing.T) {
			s := newClientSite(t, 1, version)
			s.found()
			h := s.hosts[0]
			app := s.add(h, "app", "--prefix=/app/")
			s.want(s.run(h, "auth", "enable"), 0)
			put, err := s.admin(h).Put(t.Context(), "/other", "private")
			if err != nil {
				t.Fatal(err)
			}
			client := s.dial(h, s.tls(app.CACert, app.Cert, app.Key), app.Name, s.read(app.PasswordFile))
			var answer clientv3.WatchResponse
			s.lab.WaitFor("an answer to the watch", func(ctx context.Context) error {
				answer = <-client.Watch(ctx, "/app/key", clientv3.WithFromKey(), clientv3.WithRev(put.Header.Revision))
				return ctx.Err()
			})
			if leaks, want := len(answer.Events) > 0, hasDefect("watch-leaks", version); leaks != want {
				t.Errorf("the watch leaks: %t, want %t: %+v", leaks, want, answer)
			}
		})
	}
}
