package simulator

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Host runs elastic-etcd: it observes the cluster and changes it.
type Host struct {
	Policy    joiner.Policy
	Disk      joiner.Disk
	Discovery joiner.Discovery
	Version   joiner.Version // of its etcd, zero if not known

	// Watched is how long the host's current run has been observing the cluster. See Cluster.Watch.
	Watched time.Duration
	// Unreached are the members that only this host cannot reach. Its connections to them time out, instead of being
	// refused.
	Unreached []joiner.ID
	// Named are the client URLs that the operator has configured. nil means those of all members, unless there is a
	// Discovery.
	Named []string
	// ProgressUnknown says why the host cannot read the leader's replication progress. It is "" if it can.
	ProgressUnknown string
}

// NewHost returns host n with an empty disk and the etcd version of the cluster.
func (c *Cluster) NewHost(n int, policy joiner.Policy) *Host {
	policy.Name, policy.PeerURLs = Name(n), []string{URL(n)}
	return &Host{Policy: policy, Disk: joiner.Disk{State: joiner.DiskFresh}, Version: c.Version.minor()}
}

// isConfigured reports whether the operator has configured this client URL.
func (h *Host) isConfigured(url string) bool {
	return slices.Contains(h.Named, url) || h.areAllConfigured()
}

// areAllConfigured reports whether the client URLs of all members count as configured. See Named.
func (h *Host) areAllConfigured() bool { return h.Named == nil && h.Discovery.Kind == "" }

// Clone returns an independent copy.
func (h *Host) Clone() *Host {
	d := *h
	return &d
}

// Watch advances the time while these hosts observe.
func (c *Cluster) Watch(d time.Duration, hosts ...*Host) {
	c.Pass(d)
	for _, h := range hosts {
		h.Watched = min(h.Watched+d, Horizon)
	}
}

// reaches reports whether the member answers this host.
func (h *Host) reaches(m *Member) bool {
	answersHosts := m.State == Healthy || m.State == Parted
	return answersHosts && !slices.Contains(h.Unreached, m.ID)
}
