package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// PeerAnswer is the result of a peer-port probe: a request to a member that is made in the same way as this host's
// etcd would make it.
type PeerAnswer struct {
	Member ID     `json:"member"`
	URL    string `json:"url"`
	// Error is "" if the member answered. Otherwise it gives the likely cause.
	Error string `json:"error,omitempty"`
	// Rejects reports that TLS failed. Any other error means that the port is unreachable.
	Rejects bool `json:"rejects,omitempty"`
	// Dated has the same meaning as in Fault.
	Dated bool `json:"dated,omitempty"`
	// Certificate is the file that was presented to a member that rejected it, or "" if none was presented.
	Certificate string `json:"certificate,omitempty"`
}

func (a PeerAnswer) String() string {
	if !a.Rejects {
		return fmt.Sprintf("no answer at %s: %s", a.URL, a.Error)
	}
	return fmt.Sprintf("TLS to %s fails with this host's peer certificate %s: %s", a.URL, cmp.Or(a.Certificate, "of --peer-auto-tls"), a.Error)
}

// Peers returns the other members of this host's cluster that are known to be running. The remaining members are
// not probed, because an unrelated server may answer at their address, and must not block their removal.
func (o Observation) Peers(p Policy) []Member {
	c, several := o.clusterToJoin()
	if o.Disk.State == DiskData {
		own, _ := o.cluster(o.Disk.ClusterID)
		c, several = &own, false
	}
	if c == nil || several {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool {
		isUnclearButCaughtUp := m.Health.Following && m.Health.Unclear != ""
		runs := m.Health.Reached != "" || isUnclearButCaughtUp
		return !runs || !m.Started() || m.ID == o.Disk.MemberID || overlap(m.PeerURLs, p.PeerURLs)
	})
}

// ToleratesRejections reports whether this host's etcd can work although some members reject it at their peer ports.
// etcd starts if one member answers. But a new member gets its log from the leader, so the leader must accept its
// connections, and so must at least half of the members that answer, because any of them may be the next leader.
func (o Observation) ToleratesRejections(p Policy) bool {
	peers := o.Peers(p)
	accepting, rejecting := 0, 0
	for _, a := range o.Preflight.Peers {
		_, runs := memberIn(peers, a.Member)
		leads := slices.ContainsFunc(o.Clusters, func(c Cluster) bool { return c.Leader == a.Member })
		switch {
		case !runs:
		case a.Rejects && leads:
			return false
		case a.Rejects:
			rejecting++
		case a.Error == "":
			accepting++
		}
	}
	return accepting >= rejecting
}

// checkPeerPorts refuses if the running members reject this host's etcd at their peer ports, and waits if none of
// them answers there. It only applies to a host that is about to join.
func (j joining) checkPeerPorts() *Plan {
	var silent []PeerAnswer
	peers, tolerated := j.o.Peers(j.p), j.o.ToleratesRejections(j.p)
	for _, a := range j.o.Preflight.Peers {
		m, runs := memberIn(peers, a.Member)
		failed := runs && a.Error != ""
		excused := a.Rejects && tolerated
		if !failed || excused {
			continue
		}
		text := fmt.Sprintf("this host's etcd could not connect to member %s: %s", describe(m), a)
		switch {
		case !a.Rejects:
			silent = append(silent, a)
		case a.Dated:
			return refuseForNow(PeerCertificate, text, "renew the certificate, or correct the clock of this host or of that member")
		default:
			return refuse(PeerCertificate, text, `give etcd a peer certificate like those of the members; the log of that member has the exact cause, after "rejected connection"`)
		}
	}
	if len(silent) == 0 || len(silent) < len(peers) {
		return nil
	}
	return wait(MemberUndialable, fmt.Sprintf("no member answers this host at its peer port, so this host's etcd could not start: %s", silent[0]),
		"open the peer ports of the members for this host, in their firewalls and in --listen-peer-urls")
}
