package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// The v3 keys of applications may be numerous and large. Each read of them therefore has a
// limit, and returns more = true if it has left something out.

// maxLeaseAnswer is the limit in bytes for the keys of one lease.
const maxLeaseAnswer = 16 << 10

// KeyNames returns up to limit keys with a prefix, in sorted order.
func (a *API) KeyNames(ctx context.Context, cluster joiner.ID, prefix string, limit int) (names []string, more bool, err error) {
	res, more, err := a.router.firstKeys(ctx, cluster, prefix, limit, true)
	for _, kv := range res.GetKvs() {
		names = append(names, string(kv.Key))
	}
	return names, more, err
}

// KeyValues returns up to limit keys with a prefix, and their values.
func (a *API) KeyValues(ctx context.Context, cluster joiner.ID, prefix string, limit int) (values map[string][]byte, more bool, err error) {
	res, more, err := a.router.firstKeys(ctx, cluster, prefix, limit, false)
	values = map[string][]byte{}
	for _, kv := range res.GetKvs() {
		values[string(kv.Key)] = kv.Value
	}
	return values, more, err
}

func (r *router) firstKeys(ctx context.Context, cluster joiner.ID, prefix string, limit int, keysOnly bool) (res *pb.RangeResponse, more bool, err error) {
	err = r.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		res, err = c.keys.Range(ctx, &pb.RangeRequest{
			Key:          []byte(prefix),
			RangeEnd:     []byte(clientv3.GetPrefixRangeEnd(prefix)),
			Limit:        int64(limit),
			KeysOnly:     keysOnly,
			Serializable: true,
		})
		return err
	})

	if status.Code(err) == codes.ResourceExhausted {
		return nil, true, nil
	}

	if err != nil {
		return nil, false, fmt.Errorf("read the keys below %.80q: %w", prefix, err)
	}

	return res, res.More, nil
}

// LeasedKeyNames returns the keys that are attached to leases. It reads at most limit leases. It skips a
// lease that has hundreds of keys. Its cost does not depend on the number of keys without a lease.
func (a *API) LeasedKeyNames(ctx context.Context, cluster joiner.ID, limit int) (names []string, more bool, err error) {
	var all *pb.LeaseLeasesResponse
	err = a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		all, err = c.leases.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
		return err
	})

	if status.Code(err) == codes.ResourceExhausted {
		return nil, true, nil
	}

	if err != nil {
		return nil, false, fmt.Errorf("list the leases: %w", err)
	}

	for _, lease := range all.Leases[:min(limit, len(all.Leases))] {
		err := a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
			res, err := c.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease.ID, Keys: true}, grpc.MaxCallRecvMsgSize(maxLeaseAnswer))
			for _, key := range res.GetKeys() {
				names = append(names, string(key))
			}
			return err
		})
		if err != nil && status.Code(err) != codes.ResourceExhausted {
			return names, true, fmt.Errorf("read the keys of lease %x: %w", lease.ID, err)
		}
	}

	return names, len(all.Leases) > limit, nil
}

// TimeToLive returns the time until the lease of a key expires, in whole seconds. It returns 0 if there is no such
// key, or if the key has no lease.
func (a *API) TimeToLive(ctx context.Context, cluster joiner.ID, key string) (left time.Duration, err error) {
	err = a.router.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
		// etcd 3.7 returns the lease of a key only together with its value.
		found, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(key), Serializable: true})
		if err != nil || len(found.Kvs) == 0 || found.Kvs[0].Lease == 0 {
			return err
		}

		lease := c.timeToLive(ctx, found.Kvs[0].Lease)
		left = time.Duration(max(lease.GetTTL(), 0)) * time.Second // -1 means that it has just expired
		return lease.err
	})
	if err != nil {
		return 0, fmt.Errorf("read the lease of the key %.80q: %w", key, err)
	}

	return left, nil
}

// V2Data asks the members of a cluster, which an earlier Look has found, for their keys and users in the v2
// API. Only an etcd with --enable-v2 answers. None of the requests is a quorum read, because such a read
// goes through the raft log, and would crash every etcd 3.6 in the cluster.
func (a *API) V2Data(ctx context.Context, cluster joiner.ID) (found joiner.V2Data) {
	witnesses := a.cache.lastAccepted(cluster).witnesses
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()
	for v := range askAll(ctx, witnesses, a.conns.v2DataAt) {
		if len(v.Keys) > 0 || v.Auth {
			return v
		}
		if v.At != "" {
			found = v
		}
	}
	return found
}

const maxV2Keys = 64

func (c *conns) v2DataAt(ctx context.Context, ans answer) (v joiner.V2Data) {
	// With --experimental-enable-v2v3, the keys are stored in the v3 database, and this response is empty.
	if _, err := getJSON[struct{}](ctx, c.client, ans.url+"/v2/stats/store"); err != nil {
		return v
	}

	v.At, v.Auth = ans.url, c.hasV2Auth(ctx, ans.url)
	top, _ := getJSON[struct {
		Node struct{ Nodes []struct{ Key string } }
	}](ctx, c.client, ans.url+"/v2/keys/")
	for _, n := range top.Node.Nodes {
		v.Keys = append(v.Keys, n.Key)
	}

	slices.Sort(v.Keys)
	v.Keys = v.Keys[:min(len(v.Keys), maxV2Keys)]
	return v
}

// V2Values returns the keys and values below the top-level directories that V2Data finds. It omits a directory that is
// too large, or that needs a login.
func (a *API) V2Values(ctx context.Context, cluster joiner.ID) map[string][]byte {
	data := a.V2Data(ctx, cluster)
	ctx, cancel := a.conns.withProbeTimeout(ctx)
	defer cancel()

	values := map[string][]byte{}
	for _, top := range data.Keys {
		request := url.URL{Path: "/v2/keys" + top, RawQuery: "recursive=true"}
		if tree, err := getJSON[struct{ Node v2Tree }](ctx, a.conns.client, data.At+request.String()); err == nil {
			tree.Node.addTo(values)
		}
	}
	return values
}

type v2Tree struct {
	Key, Value string
	Dir        bool
	Nodes      []v2Tree
}

func (t v2Tree) addTo(values map[string][]byte) {
	if !t.Dir {
		values[t.Key] = []byte(t.Value)
	}
	for _, child := range t.Nodes {
		child.addTo(values)
	}
}

// hasV2Auth reports whether there are users or roles of the API v2. The role root is built in.
func (c *conns) hasV2Auth(ctx context.Context, base string) bool {
	type list struct{ Users, Roles []json.RawMessage }
	users, err := getJSON[list](ctx, c.client, base+"/v2/auth/users")
	if status, is := errors.AsType[statusError](err); is && status.code == http.StatusUnauthorized {
		return true // authentication is enabled, so the user root exists
	}
	roles, _ := getJSON[list](ctx, c.client, base+"/v2/auth/roles")
	return len(users.Users) > 0 || len(roles.Roles) > 1
}

// Conn is like KV, for any service of etcd. A stream does not log in, so it must follow another call.
func (a *API) Conn(ctx context.Context, cluster joiner.ID) (grpc.ClientConnInterface, error) {
	at, err := a.router.quorumMember(ctx, cluster)
	if err != nil {
		return nil, err
	}
	c, err := a.conns.grpc.connection(at.url)
	if err != nil {
		return nil, err
	}
	return c.calls, nil
}

// RangeAt sends a read to one member, which must have supported the member list in the last Look. It has no time limit,
// and does not retry.
func (a *API) RangeAt(ctx context.Context, cluster, member joiner.ID, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	witnesses := a.cache.lastAccepted(cluster).witnesses
	i := slices.IndexFunc(witnesses, func(ans answer) bool { return ans.member == member && ans.api == "v3" })
	if i < 0 {
		return nil, fmt.Errorf("member %s has not answered at a client URL", member)
	}

	c, err := a.conns.grpc.get(witnesses[i].url)
	if err != nil {
		return nil, err
	}

	res, err := c.keys.Range(ctx, r)
	if err != nil {
		return nil, err
	}
	if joiner.ID(res.Header.GetClusterId()) != cluster || joiner.ID(res.Header.GetMemberId()) != member {
		return nil, fmt.Errorf("another member answers at %s", witnesses[i].url)
	}
	return res, nil
}
