package bench

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// BenchmarkFullCluster measures the config set that raises a reached quota, while a client of each member keeps trying to write.
func BenchmarkFullCluster(b *testing.B) {
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		b.Run(version, func(b *testing.B) {
			var times []time.Duration
			for b.Loop() {
				times = append(times, raiseReachedQuota(b, version))
			}
			row(b, "`config set` of a reached quota on etcd "+version, short(median(times)), "")
		})
	}
}

func raiseReachedQuota(b *testing.B, version string) time.Duration {
	site := machine.New(b, "/")
	hosts := bootThreeWith(b, site, version)
	hosts[0].Shell("elastic-etcd config set --yes quota-backend-bytes=20MB")
	clients := clientOfEach(b, site, hosts)

	var writing sync.WaitGroup
	ctx, stopWriting := context.WithCancel(b.Context())
	defer stopWriting()
	writers := make([]systemd.KeyWriter, len(clients))
	for i, c := range clients {
		c.KV = namespace.NewKV(c.KV, fmt.Sprintf("/%d/", i))
		writers[i].Interval = 50 * time.Millisecond
		writing.Go(func() { writers[i].Run(ctx, c) })
	}

	hosts[0].WaitFor("a full database", "etcd.service", func() error { return systemd.FillDatabase(ctx, clients[0], "filler/") })

	took := timed(func() { hosts[0].Shell("elastic-etcd config set --yes quota-backend-bytes=100MB") })

	for i, m := range hosts {
		awaitWrite(m, &writers[i])
	}

	stopWriting()
	writing.Wait()

	var revision int64
	for i, c := range clients {
		got, err := c.Get(b.Context(), "w/", clientv3.WithPrefix())
		if err != nil {
			b.Fatal(err)
		}
		if lost := systemd.LostKeys(got, writers[i].Acknowledged.Load()); len(lost) > 0 {
			b.Errorf("%s has lost the acknowledged writes %q", hosts[i].Name, lost)
		}
		revision = got.Header.Revision
	}

	wantEqualHashes(b, hosts, revision)
	return took
}

func awaitWrite(m *machine.Machine, w *systemd.KeyWriter) {
	before := w.Acknowledged.Load()
	m.WaitFor("a write", "etcd.service", func() error {
		if w.Acknowledged.Load() == before {
			return errors.New("none was acknowledged")
		}
		return nil
	})
}

func wantEqualHashes(b *testing.B, hosts []*machine.Machine, revision int64) {
	out := hosts[0].Shell(fmt.Sprint(`eval "$(elastic-etcd client env)"; etcdctl endpoint hashkv --cluster --command-timeout=1m --dial-timeout=1m -w json --rev=`, revision))
	hashes := regexp.MustCompile(`"hash":\d+`).FindAllString(out, -1)
	if len(hashes) != len(hosts) || len(slices.Compact(hashes)) != 1 {
		b.Errorf("want the same hash from each member, got: %s", out)
	}
}
