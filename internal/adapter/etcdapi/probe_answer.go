package etcdapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// maxMembers is larger than any real cluster.
const maxMembers = 100

// answer is the result of asking one endpoint.
type answer struct {
	endpoint
	// err is the reason why there is no complete answer. If it is set, member and cluster are zero.
	err             error
	slow            bool // the request took half of the probe timeout or more
	timedOut        bool // no answer arrived within the probe timeout
	cluster         joiner.ID
	member          joiner.ID // the member that answered; 0 for a peer port, which does not identify its member
	displacedMember joiner.ID // the member that is listed at this address, if another member answered there
	list            []joiner.Member
	// quorumConfirmed is true if a quorum confirmed the list. If that check failed, quorumErr has the reason.
	quorumConfirmed bool
	quorumErr       error
	api             string // "v2" or "v3"; set only for client ports
	leader          joiner.ID
	term            uint64
	status          joiner.Details         // the status of the member that answered
	marker          *joiner.RecoveryMarker // the recovery marker, see withMarker
	markerErr       error                  // why the recovery marker could not be read
	leftBehind      *joiner.RecoveryMarker // see leftByRestore
	alarms          map[joiner.ID][]string // of all members
	listOnly        bool                   // only the member list is requested, see askForList
	// successionChecked is true if the cluster's restore markers were read. isSuccessor is true if they
	// show that the cluster was restored from the one that the discovery token bootstrapped. See
	// withSuccession.
	successionChecked, isSuccessor bool
	// certificateExpiry is zero for plain http.
	certificateExpiry time.Time
	autoTLS           bool     // a peer port with the certificate of --peer-auto-tls
	secrets           []string // those in the certificate of a peer port, see secretsIn
	versions
}

// versions are those of a server and its cluster, as reported by /version.
type versions struct {
	server, clusterVersion joiner.Version
	// addsWhileDown is true if this release of etcd accepts a new member while a voter is down.
	addsWhileDown bool
	serverText    string // the server version as text
}

// isComplete reports whether the answer identifies a cluster.
func (a answer) isComplete() bool { return a.cluster != 0 }

func (a answer) listedEndpoints() []endpoint {
	var list []endpoint
	for _, m := range a.list {
		list = append(list, endpointsOf(m)...)
	}
	return list
}

func endpointsOf(m joiner.Member) []endpoint {
	return append(parseEndpoints(peerPort, m.PeerURLs), parseEndpoints(clientPort, m.ClientURLs)...)
}

// belongsTo reports whether an endpoint is one of the URLs of a member.
func (e endpoint) belongsTo(m joiner.Member) bool { return slices.Contains(endpointsOf(m), e) }

// parseVersions parses the body of /version. A cluster without an agreed version
// reports "not_decided", which gives the zero version.
func parseVersions(body []byte) (versions, error) {
	var raw struct{ EtcdServer, EtcdCluster string }
	if err := json.Unmarshal(body, &raw); err != nil {
		return versions{}, fmt.Errorf("not an etcd: %w", err)
	}
	server, err := ParseVersion(raw.EtcdServer)
	if err != nil {
		return versions{}, fmt.Errorf("not an etcd: etcdserver: %w", err)
	}
	agreed, _ := ParseVersion(raw.EtcdCluster)
	return versions{server, agreed, addsWhileDown(raw.EtcdServer), displayVersion(raw.EtcdServer)}, nil
}

// checkMembers rejects lists that no etcd would send. It sorts the list by ID.
func checkMembers(list []joiner.Member) ([]joiner.Member, error) {
	if len(list) == 0 || len(list) > maxMembers {
		return nil, fmt.Errorf("invalid member list: %d members", len(list))
	}
	slices.SortFunc(list, func(a, b joiner.Member) int { return cmp.Compare(a.ID, b.ID) })
	for i, m := range list {
		isDuplicate := i > 0 && m.ID == list[i-1].ID
		if m.ID == 0 || isDuplicate {
			return nil, fmt.Errorf("invalid member list: member ID %s is zero or duplicate", m.ID)
		}
	}
	return list, nil
}

// accessDenied reports whether TLS or authentication failed. A server runs at this address, but its state
// is unknown.
func (a answer) accessDenied() bool { return denialReason(a.err) != "" }

// checkQuorum returns an error unless a quorum of this cluster confirmed the answer.
func (a answer) checkQuorum(cluster joiner.ID) error {
	switch {
	case a.err != nil:
		return a.err
	case a.cluster != cluster:
		return fmt.Errorf("%s is in cluster %s", a.url, a.cluster)
	case a.quorumErr != nil:
		return fmt.Errorf("%s: %w", a.url, a.quorumErr)
	case !a.quorumConfirmed:
		return fmt.Errorf("%s is a learner", a.url)
	}
	return nil
}

func idsOf(list []joiner.Member) []joiner.ID {
	ids := make([]joiner.ID, len(list))
	for i, m := range list {
		ids[i] = m.ID
	}
	slices.Sort(ids)
	return ids
}

func memberOf(list []joiner.Member, id joiner.ID) (joiner.Member, bool) {
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return m.ID == id })
	if i < 0 {
		return joiner.Member{}, false
	}
	return list[i], true
}

func hasMember(list []joiner.Member, id joiner.ID) bool {
	return slices.ContainsFunc(list, func(m joiner.Member) bool { return m.ID == id })
}

// identicalURLs reports whether two sets of URLs are the same, byte for byte.
func identicalURLs(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// sameMembers reports whether two lists have the same members at the same addresses. A
// forged list may repeat the IDs of a cluster with other addresses.
func sameMembers(a, b []joiner.Member) bool {
	return slices.EqualFunc(a, b, func(x, y joiner.Member) bool {
		return x.ID == y.ID && identicalURLs(x.PeerURLs, y.PeerURLs) && identicalURLs(x.ClientURLs, y.ClientURLs)
	})
}

// lists reports whether the answer lists a member at this address. It ignores the scheme, because for an
// address that was given without one, the scheme is a guess too.
func (a answer) lists(c endpoint) bool {
	return slices.ContainsFunc(a.listedEndpoints(), func(listed endpoint) bool { return listed.port == c.port && listed.address() == c.address() })
}

// isSameEtcd reports whether the answer of a peer port comes from the same etcd as the given client port.
// That is not obvious, because several etcd processes may run on one host. The answer must list a member
// with that client URL. It is also enough if the member at this peer port advertises no client URL on that
// host, for example only localhost, because then nothing contradicts the guess.
func (a answer) isSameEtcd(client endpoint) bool {
	return slices.ContainsFunc(a.list, func(m joiner.Member) bool {
		clients := parseEndpoints(clientPort, m.ClientURLs)
		advertisesElsewhere := a.belongsTo(m) && !client.sameHost(clients)
		return slices.Contains(clients, client) || advertisesElsewhere
	})
}

// foundPortClosed reports whether the connection attempt was rejected or dropped. A DNS failure is
// excluded, because it says nothing about the port.
func (a answer) foundPortClosed() bool {
	return errors.As(a.err, new(connectError)) && !errors.As(a.err, new(*net.DNSError))
}

// detailsOf returns the status of an etcd 3 server. Before 3.4 some fields are zero.
func detailsOf(s *pb.StatusResponse) joiner.Details {
	storage, _ := ParseVersion(s.StorageVersion) // unknown before 3.6
	return joiner.Details{
		DBSize:         max(s.DbSize, 0),
		DBInUse:        max(s.DbSizeInUse, 0),
		DBQuota:        s.DbSizeQuota,
		Committed:      s.RaftIndex,
		Applied:        s.RaftAppliedIndex,
		StorageVersion: storage,
	}
}

// mergeDetails merges the details in this answer into those known from earlier answers of the same member. A
// peer port reports only the version.
func (a answer) mergeDetails(known joiner.Details) joiner.Details {
	version, ends := cmp.Or(a.serverText, known.Version), earliest(a.certificateExpiry, known.CertificateEnds)
	if a.status != (joiner.Details{}) {
		known = a.status
	}
	known.Version = version
	known.CertificateEnds = ends
	return known
}
