package datadir

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
)

// TestUnformed checks that the data of an initial member is considered unformed until the cluster elects its first
// leader, and not after that.
func TestUnformed(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			lab := cluster.New(t)
			hosts := lab.Hosts(2, version)
			h := hosts[0]
			unformed := func(context.Context) error {
				d, err := datadir.Read(h.DataDir, "")
				if err == nil && !d.Unformed {
					err = errors.New("it does not count as unformed")
				}
				return err
			}
			h.Start(append(h.IdentityFlags(), "--initial-cluster="+h.Name+"="+h.PeerURL()+",typo="+lab.DeadURL())...)
			lab.WaitFor("the data of an initial member", unformed)
			if _, err := datadir.ArchiveUnformed(h.DataDir, "", time.Now()); !errors.Is(err, datadir.ErrRunning) {
				t.Errorf("while etcd runs: %v", err)
			}

			h.Kill()
			if archives, err := datadir.ArchiveUnformed(h.DataDir, "", time.Now()); err != nil || len(archives) != 1 {
				t.Fatalf("archives %q: %v", archives, err)
			}

			lab.Found(hosts...)
			h.Kill()
			if archives, err := datadir.ArchiveUnformed(h.DataDir, "", time.Now()); err == nil {
				t.Errorf("after an election, archived as %q", archives)
			}
		})
	}
}
