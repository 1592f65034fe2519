package snapshots

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// The bucket of the token is empty, which contradicts a host only if that host uploads there.
func TestObserveFromOutside(t *testing.T) {
	server, w := fakes3.Start(t), hosttest.New(t, 3)
	o := Observer{Store: &w.Keys, Timeout: time.Minute}
	o.Settings.Bucket.Env, o.Settings.Backup.Token = fakes3.Env(), server.Location("token").String()
	for prefix, isDirect := range map[string]bool{"token": true, "elsewhere": false} {
		report := backup.Config{Bucket: server.Location(prefix).String()}.Report()
		report.Newest = time.Now()
		_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: hostinfo.Key(2), Value: hostinfo.Info{Backup: report}.Value()})
		got := o.Observe(t.Context(), joiner.Status{Quorum: true, Cluster: w.Cluster}).Backup()
		if got.Kind != snapcatalog.ToBucket || got.Direct != isDirect || got.Newest.IsZero() != isDirect {
			t.Errorf("the hosts upload to %s: %+v", prefix, got)
		}
	}
}
