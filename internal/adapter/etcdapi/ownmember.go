package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// OwnMember is a connection to this host's etcd 3. It needs no Look, and contacts no other member.
type OwnMember struct {
	Store Store
	// Status is the member's answer when the connection was made.
	Status *pb.StatusResponse

	conns  *conns
	at     answer
	client v3Client
}

// ConnectOwn connects to the member where.Self, at where.OwnClients or at its client URLs in where.Known.
func (a *API) ConnectOwn(ctx context.Context, where Where) (*OwnMember, error) {
	a.password.recordOwn(where)
	if where.Plain {
		a.addrs.allowPlainHTTP.Store(true)
	}

	self, _ := memberOf(where.Known, where.Self)
	ports := parseEndpoints(clientPort, slices.Concat(self.ClientURLs, where.OwnClients))
	err := errors.New("none of its client URLs is known")
	for _, port := range slices.Concat(slices.Compact(slices.DeleteFunc(ports, a.addrs.refusesPlain)), a.addrs.endpoints) {
		m := &OwnMember{conns: a.conns, at: answer{endpoint: port, api: "v3", cluster: where.Data, member: where.Self}}
		if m.client, m.Status, err = a.router.connectAt(ctx, port.url, where.Data, where.Self); err == nil {
			keys := &store{conns: a.conns, router: a.router, cluster: where.Data}
			keys.fallback.Store(&m.at)
			m.Store = keys
			return m, nil
		}
	}

	return nil, err
}

// Revision returns the latest revision of the cluster. It fails without a quorum.
func (m *OwnMember) Revision(ctx context.Context) (int64, error) {
	ctx, cancel := withTimeout(ctx, changeTimeout)
	defer cancel()
	return m.client.revision(ctx)
}

// GetSerializable returns the value of a key, or nil if the key does not exist. The member answers from its own data, so
// the value may be stale, and the other members have no work.
func (m *OwnMember) GetSerializable(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := withTimeout(ctx, changeTimeout)
	defer cancel()

	res, err := m.client.keys.Range(ctx, &pb.RangeRequest{Key: []byte(name), Serializable: true})
	switch {
	case err != nil:
		return nil, cause(ctx, err)
	case joiner.ID(res.Header.GetClusterId()) != m.at.cluster:
		return nil, fmt.Errorf("another cluster answers at %s", m.at.url)
	case len(res.Kvs) == 0:
		return nil, nil
	}

	return res.Kvs[0].Value, nil
}

// Members returns the members as this one knows them, without involving the others. A learner refuses that.
func (m *OwnMember) Members(ctx context.Context) ([]joiner.Member, error) {
	ctx, cancel := withTimeout(ctx, changeTimeout)
	defer cancel()
	return m.client.listMembers(ctx, clientv3.WithSerializable()).membersFrom(&m.at)
}

// Snapshot is like API.Snapshot.
func (m *OwnMember) Snapshot(ctx context.Context) (*Stream, error) {
	return m.conns.snapshotFrom(ctx, m.at, false)
}
