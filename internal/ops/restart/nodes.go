package restart

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// awaitedRecord is the value of records.AwaitedNodes.
type awaitedRecord struct {
	Nodes []patroni.AwaitedNode `json:"nodes"`
}

// nodeReader reads what patroni.Reboots needs, in a cluster that has a quorum.
type nodeReader struct {
	h *host.Host
	s joiner.Status
}

// CheckReboot refuses a stop of this host that may make an old Patroni demote its primary. It returns a temporary error
// while the host has to wait for the Patroni node of another host.
func CheckReboot(ctx context.Context, h *host.Host, checker patroni.Checker, s joiner.Status, o joiner.Observation) error {
	if err := checker.CheckStop(ctx, s, o); err != nil || !hasNodesToGuard(s) {
		return err
	}

	r, err := nodeReader{h, s}.read(ctx, nil)
	if err != nil {
		return unlessDenied(err)
	}
	if wait := r.Wait(); wait != nil {
		return wait
	}
	return nil
}

func hasNodesToGuard(s joiner.Status) bool { return s.Quorum && s.Self != 0 && s.Cluster.API != "v2" }

// unlessDenied lets a host go on whose user may never read the keys.
func unlessDenied(err error) error {
	if err == nil || etcdapi.IsDenied(err) {
		return nil
	}
	return exit.NotNow(fmt.Errorf("look for the nodes of Patroni: %w", err)).WithHintf("run this command again")
}

// nodeSearchTime is short, because a shutdown and a FleetLock client wait for the search.
const nodeSearchTime = 5 * time.Second

// recordNodes makes the other hosts wait for this host's Patroni nodes after its stop. The caller has the restart lock,
// so no other host writes the record.
func recordNodes(ctx context.Context, h *host.Host, s joiner.Status, isShutdown bool) error {
	if !hasNodesToGuard(s) || s.Cluster.NoLock != "" {
		return nil
	}

	limited, cancel := context.WithTimeout(ctx, nodeSearchTime)
	defer cancel()
	found, err := patroni.Read(limited, h.API().PatroniKeys, s.Cluster.ID)
	if err != nil && limited.Err() == nil { // a search among very many keys never ends in time
		return unlessDenied(err)
	}

	r, err := nodeReader{h, s}.read(ctx, found.Clusters)
	if err != nil {
		return unlessDenied(err)
	}

	for _, w := range r.PrimaryWarnings() {
		logrole.Warn(h.Log(), w)
	}

	next := r.Next(isShutdown)
	if slices.Equal(next, r.Awaited) {
		return nil
	}

	value, err := json.Marshal(awaitedRecord{next})
	if err == nil {
		err = h.Store(s.Cluster.ID).Put(ctx, etcdapi.Key{Name: records.AwaitedNodes.Name, Value: value})
	}
	return unlessDenied(err)
}

// read returns the facts about the recorded nodes, and about the clusters that a search has found.
func (nr nodeReader) read(ctx context.Context, found []patroni.Cluster) (r patroni.Reboots, err error) {
	id := nr.s.Cluster.ID
	key, err := nr.h.Store(id).Get(ctx, records.AwaitedNodes.Name)
	if err != nil {
		return r, err
	}

	var record awaitedRecord
	_ = json.Unmarshal(key.Value, &record) // a damaged record names no node, and the next one replaces it
	r = patroni.Reboots{Self: nr.s.Self, Awaited: record.Nodes}
	clusters, err := patroni.ReadAwaited(ctx, nr.h.API().PatroniKeys, id, r.Awaited)
	if err != nil {
		return r, err
	}

	isAwaited := func(c patroni.Cluster) bool {
		return slices.ContainsFunc(r.Awaited, func(a patroni.AwaitedNode) bool { return a.Dir == c.Dir })
	}
	r.Clusters = patroni.Locate(nr.h.Options().Root, append(clusters, slices.DeleteFunc(found, isAwaited)...))
	if len(r.Clusters) == 0 {
		return r, nil
	}

	r.Processes = nr.processes(ctx)
	return r, nr.completeNodes(ctx, r)
}

func (nr nodeReader) processes(ctx context.Context) map[joiner.ID]patroni.Process {
	all := map[joiner.ID]patroni.Process{}
	for _, m := range nr.s.Cluster.Members {
		all[m.ID] = patroni.Process{}
		if m.Health.Reached == "" {
			continue
		}
		if v, err := nr.h.API().Probes.HealthSample(ctx, m); err == nil && !v.Started.IsZero() {
			all[m.ID] = patroni.Process{Started: v.Started.UTC(), Uptime: time.Now().Add(v.ClockAhead).Sub(v.Started)}
		}
	}
	return all
}

// completeNodes finds out which nodes are on this host, and reads the leases of those and of the awaited ones.
func (nr nodeReader) completeNodes(ctx context.Context, r patroni.Reboots) error {
	own := nr.ownAddresses(ctx)
	for _, c := range r.Clusters {
		var hosts []address.Host
		for _, n := range c.Nodes {
			hosts = append(hosts, address.Host{Host: n.Host})
		}

		for i, at := range address.Resolve(ctx, nr.h.API().Resolver, hosts) {
			n := &c.Nodes[i]
			hasOwnAddress := slices.ContainsFunc(at.Addrs, func(ip netip.Addr) bool { return slices.Contains(own, ip) })
			runsHere := nr.isOnMember() && c.Local.Node != nil && c.Local.Node.Name == n.Name
			n.IsLocal = hasOwnAddress || runsHere
			isAwaited := slices.ContainsFunc(r.Awaited, func(a patroni.AwaitedNode) bool { return a.Dir == c.Dir && a.Name == n.Name })
			if !n.IsLocal && !isAwaited {
				continue
			}

			key, err := nr.h.Store(nr.s.Cluster.ID).Get(ctx, c.Key(*n))
			if err != nil {
				return err
			}
			n.Lease = key.Lease
		}
	}
	return nil
}

// isOnMember is false if the caller has named the member of another machine.
func (nr nodeReader) isOnMember() bool { return nr.s.Data == joiner.OwnMember }

// ownAddresses returns those of the member's URLs and of its host. PostgreSQL may use another network than etcd.
func (nr nodeReader) ownAddresses(ctx context.Context) (all []netip.Addr) {
	var hosts []address.Host
	for _, text := range slices.Concat(nr.s.Own().PeerURLs, nr.s.Own().ClientURLs) {
		if u, err := url.Parse(text); err == nil {
			hosts = append(hosts, address.Host{Host: u.Hostname()})
		}
	}

	if machine, err := address.ThisMachine(); err == nil && nr.isOnMember() {
		all = machine.Addrs()
		hosts = append(hosts, address.Host{Host: machine.Name}) // Debian resolves it to 127.0.1.1
	}

	for _, h := range address.Resolve(ctx, nr.h.API().Resolver, hosts) {
		all = append(all, h.Addrs...)
	}
	return all
}
