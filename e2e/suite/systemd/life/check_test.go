package life

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// values are what every member must run with.
type values struct {
	minor     string
	quota     int64
	maxTxnOps int
}

// check verifies that a step has left the cluster as its clients know it.
func (l *life) check(after step) {
	l.awaitHealthy()
	l.awaitWrite()

	for _, h := range l.members {
		l.checkKeys(l.remote(h))
		if l.kind.hasLoopback {
			l.checkKeys(l.loopback(h))
		}
		l.checkMetrics(h)
		l.checkMaxTxnOps(h)
	}

	if l.kind.hasPatroni {
		l.checkPatroni(after)
	}

	if !l.isDetached {
		l.checkDoctor()
	}
}

// awaitHealthy waits until etcd lists exactly the expected hosts as voters, and status exits with 0.
func (l *life) awaitHealthy() {
	l.Helper()
	for _, h := range l.members {
		l.awaitEtcd(h)
	}

	l.ask(l.remote(l.members[0]), "the voters", func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		isMissing := func(h *host) bool { return !slices.ContainsFunc(list.Members, h.isVoter) }
		if len(list.Members) != len(l.members) || slices.ContainsFunc(l.members, isMissing) {
			return fmt.Errorf("the members are %v, want voters at %s", list.Members, addresses(l.members, ""))
		}
		return nil
	})

	if !l.isDetached {
		l.await("status to exit with 0", func(context.Context) error {
			_, err := l.members[0].Try("elastic-etcd", "status")
			return err
		})
	}
}

// awaitEtcd waits until the unit of etcd is active.
func (l *life) awaitEtcd(h *host) {
	l.Helper()
	l.await("etcd to start on "+h.Name, func(context.Context) error {
		state, err := h.Try("systemctl", "is-active", "etcd")
		if state == "failed\n" {
			l.Fatalf("etcd has failed on %s", h.Name)
		}
		return err
	})
}

// isVoter reports whether m is the host's member, and votes.
func (h *host) isVoter(m *etcdserverpb.Member) bool {
	return !m.IsLearner && strings.HasSuffix(m.PeerURLs[0], "//"+h.Addr+":2380")
}

// memberOf waits until the host's etcd is a voter, and returns its entry in the member list.
func (l *life) memberOf(h *host) (member *etcdserverpb.Member) {
	l.Helper()
	l.ask(l.remote(h), "its member", func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(list.Members, h.isVoter)
		if i < 0 {
			return fmt.Errorf("it is no voter in %v", list.Members)
		}
		member = list.Members[i]
		return nil
	})

	return member
}

// awaitWrite waits until the cluster has acknowledged another write on each of its APIs.
func (l *life) awaitWrite() {
	before := l.app.writer.Acknowledged.Load()
	l.await("a write", func(context.Context) error {
		if l.app.writer.Acknowledged.Load() == before {
			return errors.New("none was acknowledged")
		}
		return nil
	})

	if l.kind.hasV2 {
		l.fetch(l.remote(l.members[0]), http.MethodPut, fmt.Sprint("/v2/keys/w/", l.app.v2Keys))
		l.app.v2Keys++
	}
}

// checkKeys reads every acknowledged write.
func (l *life) checkKeys(at endpoint) {
	l.Helper()
	acknowledged := l.app.writer.Acknowledged.Load()
	var got *clientv3.GetResponse
	l.ask(at, "the keys", func(ctx context.Context, c *clientv3.Client) (err error) {
		got, err = c.Get(ctx, "w/", clientv3.WithPrefix())
		return err
	})

	if lost := systemd.LostKeys(got, acknowledged); len(lost) > 0 {
		l.Fatalf("%s: of %d acknowledged writes, these are lost: %q", at, acknowledged, lost)
	}

	if l.kind.hasV2 {
		listing := l.fetch(at, http.MethodGet, "/v2/keys/w?quorum=true")
		if got := strings.Count(listing, `"key":"/w/`); got != l.app.v2Keys {
			l.Fatalf("%s: the v2 API has %d keys, want %d: %s", at, got, l.app.v2Keys, listing)
		}
	}
}

func (l *life) checkMetrics(h *host) {
	at := l.remote(h)
	if l.kind.hasMetricsPort {
		at.addr = h.Addr + ":2381"
	}

	metrics := l.fetch(at, http.MethodGet, "/metrics")

	if minor := l.printed(metrics, `\netcd_server_version\{server_version="(\d+\.\d+)`); minor != l.want.minor {
		l.Errorf("%s runs etcd %s, want %s", h.Name, minor, l.want.minor)
	}

	quota, err := strconv.ParseFloat(l.printed(metrics, `\netcd_server_quota_backend_bytes (.*)`), 64)
	l.must(err)
	if int64(quota) != l.want.quota {
		l.Errorf("%s has a quota of %.0f, want %d", h.Name, quota, l.want.quota)
	}
}

// checkMaxTxnOps tries a limit that no step changes, and for which etcd has no metric.
func (l *life) checkMaxTxnOps(h *host) {
	reads := slices.Repeat([]clientv3.Op{clientv3.OpGet("w/0")}, l.want.maxTxnOps)
	l.ask(l.remote(h), "a long transaction", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Txn(ctx).Then(reads...).Commit()
		if errors.Is(err, rpctypes.ErrTooManyOps) {
			l.Errorf("%s rejects a transaction of %d operations", h.Name, len(reads))
			return nil
		}
		return err
	})
}

const (
	patience       = 90 * time.Second // includes a run of maintain on each host
	attemptTimeout = 10 * time.Second
	pollEvery      = time.Second
)

// await repeats an attempt until it succeeds.
func (l *life) await(what string, attempt func(context.Context) error) {
	l.Helper()
	start := time.Now()
	for pace := time.Tick(pollEvery); ; <-pace {
		ctx, cancel := context.WithTimeout(l.Context(), attemptTimeout)
		err := attempt(ctx)
		cancel()

		if err == nil {
			break
		}
		if time.Since(start) > patience {
			l.Fatalf("waited %s for %s: %v", patience, what, err)
		}
	}

	if waited := time.Since(start); waited > attemptTimeout {
		l.Logf("waited %s for %s", waited.Round(time.Second), what)
	}
}

// ask is like await, with a new client for each attempt.
func (l *life) ask(at endpoint, what string, attempt func(context.Context, *clientv3.Client) error) {
	l.Helper()
	l.await(fmt.Sprintf("%s at %s", what, at), func(ctx context.Context) error {
		c, err := at.connect(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		return attempt(ctx, c)
	})
}

// fetch repeats an HTTP request until it succeeds, and returns the body of the response.
func (l *life) fetch(at endpoint, method, path string) (body string) {
	l.Helper()
	l.await(fmt.Sprintf("%s at %s", path, at), func(ctx context.Context) (err error) {
		body, err = at.request(ctx, method, path)
		return err
	})
	return body
}
