package firstaid

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// request is what a client does with one member.
type request func(ctx context.Context, c *clientv3.Client) error

func (s *site) url(m *machine.Machine, port int) string {
	if s.hasTLS {
		return fmt.Sprintf("https://%s:%d", m.Addr, port)
	}
	return fmt.Sprintf("http://%s:%d", m.Addr, port)
}

// try makes a new connection each time, because an old one would outlive its certificate and its login.
func (s *site) try(ctx context.Context, m *machine.Machine, do request) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	config := clientv3.Config{
		Context: ctx, Endpoints: []string{s.url(m, 2379)}, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(s.network.Dial)},
	}
	if s.hasTLS {
		config.TLS = s.lab.ClientTLS()
	}
	if s.hasAuth { // the client also accepts a cluster that has no auth
		config.Username, config.Password = cluster.Root.Name, cluster.Root.Password
	}

	c, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, c)
}

// retry repeats a request until it succeeds.
func (s *site) retry(m *machine.Machine, what string, do request) {
	s.Helper()
	err := cluster.TryWaitFor(2*time.Minute, what+" on "+m.Name, func(context.Context) error {
		return s.try(s.Context(), m, do)
	})
	s.must(err)
}

func (s *site) enableAuth() { s.retry(s.members[0], "auth", cluster.EnableAuthForRoot) }

const keyCount = 20

// writeKeys returns once each member has the keys on its disk.
func (s *site) writeKeys() {
	s.retry(s.members[0], "the first keys", func(ctx context.Context, c *clientv3.Client) error {
		for i := range keyCount {
			if _, err := c.Put(ctx, fmt.Sprint("/app/", i), "kept"); err != nil {
				return err
			}
		}
		return nil
	})
	for _, m := range s.members {
		s.wantKeys(m, nil)
	}
}

// wantKeys checks that a member has the keys of writeKeys, and some more.
func (s *site) wantKeys(m *machine.Machine, more []string) {
	s.Helper()
	missing := slices.Clone(more)
	for i := range keyCount {
		missing = append(missing, fmt.Sprint("/app/", i))
	}

	s.retry(m, "the keys", func(ctx context.Context, c *clientv3.Client) error {
		got, err := c.Get(ctx, "/app/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return err
		}
		for _, kv := range got.Kvs {
			missing = slices.DeleteFunc(missing, func(key string) bool { return key == string(kv.Key) })
		}
		return nil
	})
	if len(missing) > 0 {
		s.Errorf("%s lacks keys whose writes were acknowledged, so they are lost or in a second cluster: %q",
			m.Name, missing)
	}
}

// write writes through a member, and returns the ID of its cluster.
func (s *site) write(m *machine.Machine) (clusterID uint64) {
	s.Helper()
	s.retry(m, "a write", func(ctx context.Context, c *clientv3.Client) error {
		put, err := c.Put(ctx, "/other/"+m.Name, "written")
		if err == nil {
			clusterID = put.Header.ClusterId
		}
		return err
	})
	return clusterID
}

// isWhole returns an error unless the members are the only voters that m lists, and m accepts a write.
func (s *site) isWhole(m *machine.Machine) request {
	isNoVoter := func(m *etcdserverpb.Member) bool { return m.IsLearner || m.Name == "" }
	return func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		if len(list.Members) != len(s.members) || slices.ContainsFunc(list.Members, isNoVoter) {
			return fmt.Errorf("the members are %v, want %d started voters", list.Members, len(s.members))
		}
		_, err = c.Put(ctx, "/other/"+m.Name, "written")
		return err
	}
}

// settleTime is how long a person would wait for a step to take effect.
const settleTime = 20 * time.Second

// settles reports whether the cluster becomes whole. It waits only while etcd runs or is starting on each host.
func (s *site) settles() bool {
	isUnwell := func(m *machine.Machine) bool { return s.try(s.Context(), m, s.isWhole(m)) != nil }

	for end := time.Now().Add(settleTime); time.Now().Before(end); time.Sleep(time.Second) {
		if slices.ContainsFunc(s.members, isDown) {
			return false
		}
		if !slices.ContainsFunc(s.members, isUnwell) {
			return true
		}
	}
	return false
}

// wantOneCluster checks that the members are the only voters of one cluster, and that each accepts a write.
func (s *site) wantOneCluster() {
	s.Helper()
	var ids []uint64
	for _, m := range s.members {
		s.retry(m, "a whole cluster", s.isWhole(m))
		ids = append(ids, s.write(m))
	}

	if len(slices.Compact(slices.Clone(ids))) != 1 || ids[0] == s.foreignID {
		s.Errorf("the hosts have the cluster IDs %x, want the same on all, and not %x", ids, s.foreignID)
	}
}

// startWriters keeps writing new keys through each member. stop returns the acknowledged ones. A second cluster would
// acknowledge keys that the first does not have.
func (s *site) startWriters() (stop func() (keys []string)) {
	ctx, cancel := context.WithCancel(s.Context())
	var writers sync.WaitGroup
	written := make([][]string, len(s.members))
	for i, m := range s.members {
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Sprintf("/app/%s/%d", m.Name, n)
				_ = s.try(ctx, m, func(ctx context.Context, c *clientv3.Client) error {
					put, err := c.Put(ctx, key, "kept")
					if err == nil && put.Header.ClusterId != s.foreignID {
						written[i] = append(written[i], key)
					}
					return err
				})
				time.Sleep(time.Second / 2)
			}
		})
	}

	return func() []string {
		cancel()
		writers.Wait()
		return slices.Concat(written...)
	}
}
