//go:build !etcd35

package etcd

import (
	"maps"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/version"
	"go.uber.org/zap"
)

// Backend stores the membership in memory, in place of the database of a member. It implements
// membership.MembershipBackend.
type Backend struct {
	members map[types.ID]*membership.Member
	removed map[types.ID]bool
	version *semver.Version
}

// NewBackend returns an empty backend.
func NewBackend() *Backend {
	return &Backend{members: map[types.ID]*membership.Member{}, removed: map[types.ID]bool{}}
}

// Clone returns a copy.
func (b *Backend) Clone() *Backend {
	return &Backend{maps.Clone(b.members), maps.Clone(b.removed), b.version}
}

// Bootstrap stores the initial members.
func (b *Backend) Bootstrap(initial []membership.Member) {
	for _, m := range initial {
		b.MustSaveMemberToBackend(&m)
	}
}

// Members returns the members, and the IDs of those that were removed. The caller must not modify the maps.
func (b *Backend) Members() (map[types.ID]*membership.Member, map[types.ID]bool) {
	return b.members, b.removed
}

// Open loads the membership from the backend, as the member with the given ID sees it.
func (b *Backend) Open(id, cluster types.ID) *membership.RaftCluster {
	c := membership.NewCluster(zap.NewNop(), membership.WithMaxLearners(1))
	c.SetID(id, cluster)
	c.SetBackend(b)
	c.UnsafeLoad()
	return c
}

// etcd calls the remaining methods. It modifies the members that it has read or saved, so they are copied.

func (b *Backend) MustReadMembersFromBackend() (map[types.ID]*membership.Member, map[types.ID]bool) {
	members := make(map[types.ID]*membership.Member, len(b.members))
	for id, m := range b.members {
		members[id] = m.Clone()
	}
	return members, maps.Clone(b.removed)
}

func (b *Backend) MustSaveMemberToBackend(m *membership.Member)      { b.members[m.ID] = m.Clone() }
func (b *Backend) MustHackySaveMemberToBackend(m *membership.Member) { b.members[m.ID] = m.Clone() }
func (b *Backend) TrimMembershipFromBackend() error                  { *b = *NewBackend(); return nil }

func (b *Backend) MustDeleteMemberFromBackend(id types.ID) {
	delete(b.members, id)
	b.removed[id] = true
}

func (b *Backend) ClusterVersionFromBackend() *semver.Version        { return b.version }
func (b *Backend) MustSaveClusterVersionToBackend(v *semver.Version) { b.version = v }
func (b *Backend) MustCreateBackendBuckets()                         {}

func (b *Backend) MustSaveDowngradeToBackend(*version.DowngradeInfo) {}
func (b *Backend) DowngradeInfoFromBackend() *version.DowngradeInfo  { return nil }
