package cluster

import (
	"context"
	"fmt"
	"slices"
)

// Membership returns the cluster as the host's etcd reports it.
func (h *Host) Membership() Membership {
	h.lab.t.Helper()
	return h.WaitMembers(h.Name+" to list the members", func(Membership) bool { return true })
}

// Members returns the members of the cluster as the host's etcd lists them.
func (h *Host) Members() []Member {
	h.lab.t.Helper()
	return h.Membership().Members
}

// ClusterID returns the ID of the host's cluster.
func (h *Host) ClusterID() uint64 {
	h.lab.t.Helper()
	return h.Membership().ClusterID
}

// Put writes a key through this host. It retries until the write is acknowledged.
func (h *Host) Put(key, value string) {
	h.lab.t.Helper()
	h.lab.WaitFor(h.Name+" to write a key", func(ctx context.Context) error {
		return h.TryPut(ctx, key, value)
	})
}

// Get reads a key through this host. It retries until it gets an answer. The test fails
// if the key does not exist.
func (h *Host) Get(key string) string {
	h.lab.t.Helper()
	var value string
	h.lab.WaitFor(h.Name+" to read a key", func(ctx context.Context) (err error) {
		var found bool
		value, found, err = h.TryGet(ctx, key)
		if err == nil && !found {
			err = giveUp(fmt.Errorf("key %s does not exist", key))
		}
		return err
	})
	return value
}

// Add adds an unstarted member, as an administrator does. It retries while etcd rejects
// the change because the cluster is too young or unhealthy. An attempt without an
// answer may have succeeded.
func (h *Host) Add(peerURLs ...string) uint64 {
	h.lab.t.Helper()
	var id uint64
	h.lab.WaitFor(h.Name+" to add a member", func(ctx context.Context) (err error) {
		if id, err = h.TryAdd(ctx, peerURLs...); err == nil {
			return nil
		}

		list, unread := h.TryMembership(ctx)
		if unread != nil {
			return err
		}

		i := slices.IndexFunc(list.Members, func(m Member) bool { return slices.Equal(m.PeerURLs, peerURLs) })
		if i < 0 {
			return err
		}

		id = list.Members[i].ID
		return nil
	})

	return id
}

// Remove removes a member, as an administrator does. An attempt without an answer may
// have succeeded.
func (h *Host) Remove(id uint64) {
	h.lab.t.Helper()
	h.lab.WaitFor(h.Name+" to remove a member", func(ctx context.Context) error {
		err := h.TryRemove(ctx, id)
		if err == nil {
			return nil
		}
		list, unread := h.TryMembership(ctx)
		if unread != nil || slices.ContainsFunc(list.Members, func(m Member) bool { return m.ID == id }) {
			return err
		}
		return nil
	})
}
