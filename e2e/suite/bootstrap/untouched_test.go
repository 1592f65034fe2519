package bootstrap

import (
	"context"
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
)

// TestUntouched checks that a single-member cluster is still considered untouched after read-only requests and
// restarts. Once anything has been stored, it is not, even if that has been deleted again.
func TestUntouched(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			lab := cluster.New(t)
			h := lab.Host(version)
			lab.Found(h)
			ctx, c := t.Context(), h.Client()
			_, alarms := c.AlarmList(ctx)
			_, users := c.UserList(ctx)
			_, keys := c.Get(ctx, "health")
			if err := errors.Join(alarms, users, keys); err != nil {
				t.Fatal(err)
			}

			h.Stop()
			h.Resume()
			lab.WaitHealthy(1, h)
			if _, err := datadir.ArchiveUntouched(h.DataDir, "", time.Now()); !errors.Is(err, datadir.ErrRunning) {
				t.Errorf("while etcd runs: %v", err)
			}

			h.Stop()
			if archives, err := datadir.ArchiveUntouched(h.DataDir, "", time.Now()); err != nil || len(archives) != 1 {
				t.Errorf("archives %q: %v", archives, err)
			}
		})
	}

	for name, use := range traceless {
		t.Run(name, func(t *testing.T) {
			lab := cluster.New(t)
			h := lab.Host(etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
			lab.Found(h)
			if err := use(t.Context(), h.Client()); err != nil {
				t.Fatal(err)
			}
			h.Kill() // the write may not have reached the database yet
			if archives, err := datadir.ArchiveUntouched(h.DataDir, "", time.Now()); err == nil {
				t.Errorf("archived as %q", archives)
			}
		})
	}
}

// traceless lists ways to write to a cluster that leave nothing that a client could see afterwards.
var traceless = map[string]func(context.Context, *clientv3.Client) error{
	"key": func(ctx context.Context, c *clientv3.Client) error {
		_, put := c.Put(ctx, "key", "value")
		_, err := c.Delete(ctx, "key")
		return errors.Join(put, err)
	},
	"lease": func(ctx context.Context, c *clientv3.Client) error {
		lease, err := c.Grant(ctx, 60)
		if err == nil {
			_, err = c.Revoke(ctx, lease.ID)
		}
		return err
	},
	"role": func(ctx context.Context, c *clientv3.Client) error {
		_, add := c.RoleAdd(ctx, "role")
		_, err := c.RoleDelete(ctx, "role")
		return errors.Join(add, err)
	},
	"member": func(ctx context.Context, c *clientv3.Client) error {
		added, err := c.MemberAddAsLearner(ctx, []string{"http://127.0.0.1:1"})
		if err == nil {
			_, err = c.MemberRemove(ctx, added.Member.ID)
		}
		return err
	},
}
