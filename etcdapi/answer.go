package etcdapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// maxMembers is larger than any real cluster.
const maxMembers = 100

// answer is the result of asking one endpoint.
type answer struct {
	endpoint
	// err says why there is no complete answer. Then member and cluster are zero.
	err     error
	slow    bool // it took half of the probe timeout or more
	silent  bool // nothing came for the whole probe timeout
	cluster joiner.ID
	member  joiner.ID // who answers, 0 on a peer port, which does not say it
	notOf   joiner.ID // a member that is listed at this address but is not the one that answers
	list    []joiner.Member
	// proven is true if a quorum confirmed the list. If that check failed, doubt has
	// the reason.
	proven bool
	doubt  error
	api    string // "v2" or "v3", only of client ports
	leader joiner.ID
	term   uint64
	own    joiner.Details         // of the member that answers
	mark   *joiner.Recovered      // see withMark
	unread error                  // why the mark could not be read
	leaves bool                   // see leftByRestore
	alarms map[joiner.ID][]string // of all members
	brief  bool                   // only a member list is wanted, see askBriefly
	// checked reports that the marks were read, and succeeds what they say, see withSuccession.
	checked, succeeds bool
	// certificateEnds is zero for plain http.
	certificateEnds time.Time
	autoTLS         bool // a peer port with the certificate of --peer-auto-tls
	versions
}

// versions are those of a server and its cluster, as reported by /version.
type versions struct {
	server, agreed joiner.Version
	// addsWhileDown is joiner.Member's AddsWhileDown.
	addsWhileDown bool
	full          string // the server version as text
}

// complete reports whether the answer identifies a cluster.
func (a answer) complete() bool { return a.cluster != 0 }

// learns returns the addresses that the answer lists.
func (a answer) learns() []endpoint {
	var list []endpoint
	for _, m := range a.list {
		list = append(list, endpointsOf(m)...)
	}
	return list
}

func endpointsOf(m joiner.Member) []endpoint {
	return append(parseEndpoints(peerPort, m.PeerURLs), parseEndpoints(clientPort, m.ClientURLs)...)
}

// by reports whether m gave an answer.
//
// A peer port does not identify its member, so the cluster ID and the address must
// match. A client port reports its member ID, which any server can forge. So its
// address must also belong to the member, be guessed from it, be given by the operator,
// or be verified by TLS. Guessed addresses count because many members advertise
// localhost.
func (l *probe) by(ans answer, cluster joiner.ID, m joiner.Member) bool {
	switch {
	case ans.cluster != cluster:
		return false
	case ans.port == peerPort:
		return ans.notOf != m.ID && slices.Contains(endpointsOf(m), ans.endpoint)
	}
	return ans.member == m.ID && (l.leadsTo(ans.endpoint, m) || l.named[ans.endpoint] || l.api.verifies(ans.endpoint))
}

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
	return versions{server, agreed, addsWhileDown(raw.EtcdServer), inFull(raw.EtcdServer)}, nil
}

func sortMembers(list []joiner.Member) []joiner.Member {
	slices.SortFunc(list, func(a, b joiner.Member) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// checkMembers rejects lists that no etcd would send. It sorts the list by ID.
func checkMembers(list []joiner.Member) ([]joiner.Member, error) {
	if len(list) == 0 || len(list) > maxMembers {
		return nil, fmt.Errorf("invalid member list: %d members", len(list))
	}
	sortMembers(list)
	for i, m := range list {
		if m.ID == 0 || i > 0 && m.ID == list[i-1].ID {
			return nil, fmt.Errorf("invalid member list: member ID %s is zero or duplicate", m.ID)
		}
	}
	return list, nil
}

// hidden reports whether TLS or authentication hides the server at this address.
func (a answer) hidden() bool { return deniedBy(a.err) != "" }
