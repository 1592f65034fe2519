package bench

import (
	"context"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// BenchmarkSelfRepair times a follower from the stop of its unit until it votes again, with its data and with a damaged
// database. Each round has a new cluster, because a host repairs itself only once a day.
func BenchmarkSelfRepair(b *testing.B) {
	const (
		restart = "systemctl restart etcd"
		damage  = "systemctl stop etcd && truncate --size=4096 /var/lib/etcd/*/member/snap/db && systemctl start etcd"
	)

	var r rounds
	for b.Loop() {
		site := machine.New(b, "/")
		hosts := bootThree(b, site)
		clients := clientOfEach(b, site, hosts)
		for _, m := range hosts {
			m.Shell(systemd.StopTimer("elastic-etcd-maintain"))
		}

		i := slices.IndexFunc(clients, func(c *clientv3.Client) bool {
			status, err := c.Status(b.Context(), c.Endpoints()[0])
			return err == nil && status.Leader != status.Header.MemberId
		})
		if i < 0 {
			b.Fatal("no follower answers")
		}

		r.bare = append(r.bare, untilVoter(b, hosts[i], clients[i], restart))
		r.tool = append(r.tool, untilVoter(b, hosts[i], clients[i], damage))
		for _, m := range hosts {
			m.PowerOff()
		}
	}

	r.report(b, "a host with a small damaged database votes again", "`systemctl restart etcd` with sound data")
}

// untilVoter times a script that starts etcd, up to the first linearizable read, which a learner does not answer.
func untilVoter(b *testing.B, m *machine.Machine, c *clientv3.Client, script string) time.Duration {
	time.Sleep(6 * time.Second) // etcd rejects a change of the members until all have been connected for five seconds
	return timed(func() {
		m.Shell(script)
		m.WaitFor("a voter", "etcd.service", func() error {
			ctx, cancel := context.WithTimeout(b.Context(), time.Second)
			defer cancel()
			_, err := c.Get(ctx, "/key")
			return err
		})
	})
}
