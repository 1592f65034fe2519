package maintenance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestHashes alters one value in the database of a member.
func TestHashes(t *testing.T) {
	s, hosts := scenario.NewWithSmallQuota(t, 3, scenario.VersionWithAuth(t))
	h, odd := hosts[0], hosts[2]
	named := fmt.Sprintf("(%q) differs", odd.Name)
	h.Put("account", "balance=100")
	s.WantInOrder(h.Elastic("maintain", "--dry-run"), 0, "A real run would", "- compare")
	s.WantInOrder(h.Elastic("maintain"), 0, "3 of 3 members", "equal")
	for _, each := range hosts {
		s.WantInOrder(each.Elastic("maintain"), 0, "Nothing to do")
	}

	odd.Stop()
	s.Lab.WaitLeader(hosts[:2]...)
	s.WantInOrder(h.Elastic("maintain", "--hashes=now"), 75, "not compared", odd.Name)
	alter := func(from, to string) {
		file := filepath.Join(odd.DataDir, "member/snap/db")
		db, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(db, []byte(from)) {
			t.Fatalf("no %s in %s: %v", from, file, err)
		}
		if err := os.WriteFile(file, bytes.ReplaceAll(db, []byte(from), []byte(to)), 0o600); err != nil {
			t.Fatal(err)
		}
		odd.Resume()
		s.Lab.WaitHealthy(3, hosts...)
	}

	alter("balance=100", "balance=900")
	s.WantInOrder(h.Elastic("maintain", "--hashes=now"), 78, named)
	s.WantRisks(hosts[1], fmt.Sprintf("hashes-differ now [%s]", odd.Name))
	for _, each := range hosts {
		s.WantInOrder(each.Elastic("metrics"), 0, "elastic_etcd_hash_differs{", fmt.Sprintf("name=%q} 1\n", odd.Name))
		s.WantInOrder(each.Elastic("maintain"), 78, named)
	}

	odd.Stop()
	s.Lab.WaitLeader(hosts[:2]...)
	s.WantInOrder(h.Elastic("maintain", "--hashes=now"), 78, named)
	alter("balance=900", "balance=100")
	s.WantInOrder(h.Elastic("maintain", "--hashes=now"), 0, "3 of 3 members", "equal")
	s.WantInOrder(odd.Elastic("maintain"), 0, "3 of 3 members", "equal") // its host has compared them too, and does not take another's word
	if r := odd.Elastic("metrics"); strings.Contains(r.Stdout, "hash_differs") || !strings.Contains(r.Stdout, "hashes_timestamp") {
		t.Errorf("the metrics after the repair: %s", r)
	}

	s.RaiseCorruptAlarm(h, h.Members()[0].ID) // --nospace recommends the comparison if this alarm is raised
	s.WantInOrder(h.Elastic("maintain", "--hashes=now"), 0, "3 of 3 members")
}

// TestHashesLackedWrite provokes etcd#18667: the member that serves a transaction drops its write if the transaction
// also reads a compacted revision. That member has then applied the whole log, but is one revision behind. An etcd
// without the defect keeps the data equal, and then no member may be reported as different.
func TestHashesLackedWrite(t *testing.T) {
	s, hosts := scenario.NewWithSmallQuota(t, 3, "3.6")
	odd := scenario.Without(hosts, s.Lab.WaitLeader(hosts...))[0]
	odd.Put("key", "a")
	odd.Put("key", "b")
	c, now := odd.Client(), odd.Revision()
	if _, err := c.Compact(t.Context(), now); err != nil {
		t.Fatal(err)
	}

	_, _ = c.Txn(t.Context()).Then(clientv3.OpPut("key", "refused"), clientv3.OpGet("key", clientv3.WithRev(now-1))).Commit() // it fails at this member
	if odd.Get("key") == scenario.Without(hosts, odd)[0].Get("key") {
		s.WantInOrder(odd.Elastic("maintain"), 0, "3 of 3 members", "equal")
		return
	}

	s.WantInOrder(odd.Elastic("maintain"), 78, fmt.Sprintf("(%q) differs from", odd.Name))
}

// TestHashesAfterCompaction compares the hashes while a client writes and compacts. It then compares them in a cluster
// that has accepted no write since its last compaction, and in which one member was restarted.
func TestHashesAfterCompaction(t *testing.T) {
	s, hosts := scenario.NewWithSmallQuota(t, 3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	h, c := hosts[0], hosts[0].Client()
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n, tick := 1, time.Tick(5*time.Millisecond); ctx.Err() == nil; n++ {
			<-tick
			if put, err := c.Put(ctx, "key", ""); err == nil && n%50 == 0 {
				_, _ = c.Compact(ctx, put.Header.Revision) // it fails at the end
			}
		}
	})

	for range 5 {
		r := h.Elastic("maintain", "--hashes=now", "--defrag=no")
		if overtaken := r.Code == 75 && strings.Contains(r.Stderr, "compacted meanwhile"); r.Code != 0 && !overtaken {
			t.Errorf("under writes: %s", r)
		}
	}

	stop()
	writer.Wait()

	overfills(s, h, oneKey)
	if _, err := c.Compact(t.Context(), h.Revision(), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}

	hosts[2].Stop()
	hosts[2].Resume()
	s.Lab.WaitFor("a comparison of all members", func(context.Context) error {
		if r := h.Elastic("maintain", "--hashes=now", "--defrag=no"); !strings.Contains(r.Stdout, "3 of 3 members") {
			return errors.New(r.String())
		}
		return nil
	})
}
