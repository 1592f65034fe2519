package life

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// fillDatabase lets live keys reach the quota, and raises it while another operator restarts a member.
func (l *life) fillDatabase() {
	l.lowerQuota()
	l.fillWithLiveKeys()

	coordinator := l.anyMember()
	advice, _ := l.tries(coordinator, "elastic-etcd status")
	line := l.printed(advice, `(elastic-etcd config set \S+)`)
	l.WantContains(l.types(coordinator, line+" --dry-run"), "The database is full")

	var otherOperator sync.WaitGroup
	defer otherOperator.Wait()
	otherOperator.Go(func() {
		if _, err := l.tries(without(l.members, coordinator)[0], "elastic-etcd restart"); err != nil {
			l.Errorf("%v", err)
		}
	})

	l.types(coordinator, line+" --yes")
	l.want.quota = 1e9
	otherOperator.Wait()
	l.checkStoppedOneAtATime()
	l.deleteFiller()
}

const (
	filler     = "w/filler/"
	smallQuota = 20e6
)

// lowerQuota leaves little room. An earlier step may have left a database that smallQuota would not hold, because
// deleting keys does not shrink the file.
func (l *life) lowerQuota() {
	h := l.anyMember()
	var status struct {
		Members []struct {
			Size int64 `json:"db_size"`
		} `json:"members"`
	}
	l.must(json.Unmarshal([]byte(l.types(h, "elastic-etcd status -o json 2>/dev/null || test $? = 3 -o $? = 4")), &status))

	quota := int64(smallQuota)
	for _, m := range status.Members {
		quota = max(quota, (m.Size*5/4/1e6+1)*1e6)
	}
	l.types(h, l.quotaLine(quota))
}

func (l *life) fillWithLiveKeys() {
	l.wasFull = true
	l.ask(l.remote(l.members...), "a full database", func(ctx context.Context, c *clientv3.Client) error {
		return systemd.FillDatabase(ctx, c, filler)
	})
}

func (l *life) deleteFiller() {
	l.ask(l.remote(l.members...), "the deletion of the keys", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Delete(ctx, filler, clientv3.WithPrefix())
		return err
	})
}

// checkStoppedOneAtATime compares the last restart of each member. All hosts have the same monotonic clock.
func (l *life) checkStoppedOneAtATime() {
	timeOf := func(h *host, event string) int64 {
		micros, err := strconv.ParseInt(strings.TrimSpace(systemd.EtcdProperty(h.Machine, event+"TimestampMonotonic")), 10, 64)
		l.must(err)
		return micros
	}

	for i, a := range l.members {
		for _, b := range l.members[:i] {
			lastStop := max(timeOf(a, "ActiveExit"), timeOf(b, "ActiveExit"))
			firstReturn := min(timeOf(a, "ActiveEnter"), timeOf(b, "ActiveEnter"))
			if lastStop < firstReturn {
				l.Errorf("%s and %s were down together", a.Name, b.Name)
			}
		}
	}
}
