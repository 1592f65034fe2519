package joiner

import (
	"crypto/fips140"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// The kinds of sources that can bootstrap a cluster.
const (
	KindV2     = "v2"     // a discovery URL
	KindV3     = "v3"     // a token in a v3 etcd
	KindBucket = "bucket" // a token in an S3 bucket
	KindStatic = "static" // --initial-cluster
	KindSRV    = "srv"    // DNS SRV records
)

// Listed reports whether the source is a list of hosts. A list does not record which hosts have run, so it is the
// discovery source only if the operator allows a bootstrap: see Policy.UsesInitialMembers.
func (d Discovery) Listed() bool { return d.Kind == KindStatic || d.Kind == KindSRV }

// SourceHosts is the Source of a list that was derived from --hosts.
const SourceHosts = "--hosts"

// SourceName returns the Source of a Discovery or a Hint as it is printed in messages, where a flag has two dashes.
// In JSON and in the history, some flags have one dash, and programs depend on that.
func SourceName(source string) string {
	if strings.HasPrefix(source, "-") {
		return "--" + strings.TrimLeft(source, "-")
	}
	return source
}

// howToDisableBootstrap explains how to keep a static list from bootstrapping. If the advice names a flag to pass, it
// begins with the text in the parameter lead.
func (d Discovery) howToDisableBootstrap(lead string) advice.Advice {
	if d.Source == SourceHosts {
		return advice.Of("leave out --new and %s", flagWhenEmpty) // --new has no environment variable
	}
	return advice.Of("%s%s=existing", lead, flagClusterState)
}

// Name returns the source for messages, with a shortened token.
func (d Discovery) Name() string {
	if d.Source != "" {
		return SourceName(d.Source)
	}
	return fmt.Sprintf("discovery %q", ShownToken(d.Token))
}

func (d Discovery) failureText() string {
	if d.Missing {
		return d.Name() + ": there is no such token"
	}
	return d.Error
}

// A discovery token belongs to one cluster: the cluster whose ID is derived from the registrations of the initial
// members or, in a group, its successor (see Succession). Registrations outlive their hosts, and another cluster may
// use such an address later. Without a token, only addresses that the administrator configured identify the
// cluster.

// Bootstrapped reports whether the initial members of this token bootstrapped the cluster. The spelling of the token
// does not matter.
func (d Discovery) Bootstrapped(cluster ID) bool {
	id, known := d.bootstrappedID()
	return known && id == cluster
}

// bootstrappedID returns the ID of the cluster that this token's initial members bootstrap. It is known once all of
// them have registered. In a token that the members have repaired, it is the cluster of the placeholder.
func (d Discovery) bootstrappedID() (cluster ID, known bool) {
	if cluster, used := d.usedBy(); used {
		return cluster, true
	}

	if d.Size < 1 || len(d.Entries) < d.Size {
		return 0, false
	}

	ids := make([]ID, d.Size)
	for i, e := range d.Entries[:d.Size] {
		id, err := ParseID(e.Key)
		if err != nil {
			return 0, false
		}
		ids[i] = id
	}

	return InitialClusterID(ids), true
}

// After returns d, completed from an earlier observation. Registrations stay valid
// while the discovery service is unreachable.
func (d Discovery) After(before Discovery) Discovery {
	if d.Error != "" && len(d.Entries) == 0 && d.Kind == before.Kind {
		d.Token = before.Token
		d.Size = before.Size
		d.Entries = before.Entries
	}
	return d
}

// hasRegistrations reports whether the source holds registrations. Every client that knows the token can write them,
// and they never expire.
func (d Discovery) hasRegistrations() bool { return d.Kind != "" && !d.Listed() }

// peerURLs returns the peer URLs of all valid entries.
func (d Discovery) peerURLs() []string {
	return registeredURLs(slices.Concat(d.Entries, d.Unconfirmed))
}

func registeredURLs(entries []Entry) (urls []string) {
	for _, e := range entries {
		if p, err := e.Peer(); err == nil {
			urls = append(urls, p.URLs...)
		}
	}
	return urls
}

// MaxDiscoverySize is the largest cluster size accepted from a discovery service. etcd
// recommends at most seven voters.
const MaxDiscoverySize = 99

// initialMembers holds the first `size` registrations of a discovery token. They are valid and free of conflicts.
type initialMembers struct {
	source   string // as shown in messages
	isStatic bool   // a static list instead of registrations
	token    string
	size     int
	peers    []Peer
	ids      []ID
}

// initialMembersOf validates the first `size` registrations, in the order of their creation. An invalid registration
// still occupies its slot, so it makes the whole list invalid.
func initialMembersOf(d Discovery) (initialMembers, error) {
	f := initialMembers{source: d.Name(), isStatic: d.Listed(), token: d.Token, size: d.Size}
	if d.Invalid != "" {
		return f, fmt.Errorf("%s: %s", f.source, d.Invalid)
	}

	if d.Size < 1 || d.Size > MaxDiscoverySize {
		return f, fmt.Errorf("%s: size %d is not between 1 and %d", f.source, d.Size, MaxDiscoverySize)
	}

	for _, e := range d.Entries[:min(d.Size, len(d.Entries))] {
		if err := f.append(e); err != nil {
			return f, fmt.Errorf("%s: entry %s: %w", f.source, quote(e.Key), err)
		}
	}

	return f, nil
}

func (m *initialMembers) append(e Entry) error {
	p, err := e.Peer()
	if err != nil {
		return err
	}

	id := InitialMemberID(p.URLs, m.token)
	if e.Key != id.String() {
		return fmt.Errorf("%q has the ID %s under this token: that host spells the discovery URL or token differently", p.Name, id)
	}

	for _, other := range m.peers {
		if other.Name == p.Name {
			return fmt.Errorf("name %q is registered twice", p.Name)
		}
		if overlap(other.URLs, p.URLs) {
			return fmt.Errorf("%q and %q registered the same peer URL", other.Name, p.Name)
		}
	}

	m.peers = append(m.peers, p)
	m.ids = append(m.ids, id)
	return nil
}

func (m initialMembers) isComplete() bool { return m.size > 0 && len(m.peers) == m.size }

func (m initialMembers) clusterID() ID { return InitialClusterID(m.ids) }

func (m initialMembers) names() string { return quotedNames(m.peers) }

// isServedBy reports whether a view lists exactly these initial members.
func (m initialMembers) isServedBy(v View) bool {
	return v.ClusterID == m.clusterID() && slices.Equal(sorted(Cluster{Members: v.Members}.ids()), sorted(m.ids))
}

func (m initialMembers) has(e Entry) bool {
	return slices.ContainsFunc(m.peers, func(p Peer) bool { return Registration(p.Name, p.URLs, m.token) == e })
}

func (m initialMembers) pluralVerb() string {
	if m.isStatic {
		return "are listed"
	}
	return "registered"
}

func (m initialMembers) singularVerb() string {
	if m.isStatic {
		return "is listed"
	}
	return "is registered"
}

// checkConflict returns an error if another host uses this host's name or one of its URLs.
func (m initialMembers) checkConflict(mine Entry) error {
	me, err := mine.Peer()
	if err != nil {
		return err
	}
	for _, p := range m.peers {
		collides := p.Name == me.Name || overlap(p.URLs, me.URLs)
		if collides && Registration(p.Name, p.URLs, m.token) != mine {
			return fmt.Errorf("%s: %q at %q %s already, and conflicts with this host, %q at %q", m.source, p.Name, p.URLs, m.singularVerb(), me.Name, me.URLs)
		}
	}
	return nil
}

// roleText describes this host's role among the initial members, for messages.
func (m initialMembers) roleText() string {
	if m.size == 1 {
		return "this host is the only initial member"
	}
	return fmt.Sprintf("this host is one of %d initial members (%s)", m.size, m.names())
}

func (m initialMembers) recordStep(mine Entry) *Plan {
	plan := &Plan{
		Step:   StepRecord,
		Reason: InitialMemberRecord,
		Entry:  &mine,
		Text:   fmt.Sprintf("%s: %s: recording that its etcd never ran", m.source, m.roleText()),
	}
	if m.isStatic {
		plan.ClusterToken = m.token
	}
	return plan
}

// Peer parses a registration as etcd does: name=url[,name=url], with one name. A placeholder is not a peer.
func (e Entry) Peer() (Peer, error) {
	if cluster, is := e.PlaceholderOf(); is {
		return Peer{}, fmt.Errorf("it is a placeholder of cluster %s", cluster)
	}

	var p Peer
	for pair := range strings.SplitSeq(e.Value, ",") {
		name, url, found := strings.Cut(pair, "=")
		if !found || name == "" {
			return Peer{}, fmt.Errorf("%s is not name=url[,name=url]", quote(e.Value))
		}
		if p.Name != "" && p.Name != name {
			return Peer{}, fmt.Errorf("%s has two names", quote(e.Value))
		}
		p.Name = name
		p.URLs = append(p.URLs, url)
	}

	urls, err := PeerURLs(p.URLs)
	p.URLs = urls
	return p, err
}

// Registration returns the entry that a host registers under a token.
func Registration(name string, peerURLs []string, token string) Entry {
	return Entry{
		Key:   InitialMemberID(peerURLs, token).String(),
		Value: Peer{Name: name, URLs: sorted(peerURLs)}.String(),
	}
}

func (d Discovery) entry(key string) (Entry, bool) {
	return find(d.Entries, func(e Entry) bool { return e.Key == key })
}

// initialEntries returns the entries in the slots of the initial members.
func (d Discovery) initialEntries() []Entry { return d.Entries[:min(len(d.Entries), max(d.Size, 0))] }

// registrationAfterJoin returns the registration that a host writes after it has joined, so that later hosts find the
// cluster when the initial members are gone. It never takes the slot of an initial member.
func registrationAfterJoin(p Policy, o Observation) *Entry {
	d := o.Discovery
	mine := Registration(p.Name, p.PeerURLs, d.Token)
	if _, known := d.entry(mine.Key); known || d.Kind == "" || d.Listed() || d.Error != "" || d.Missing || len(d.Entries) < d.Size {
		return nil
	}
	return &mine
}

// quote prepares an untrusted value for a message: it is quoted and truncated, and a password is removed.
func quote(s string) string {
	const most = 200
	s = ShownURL(s)
	if len(s) > most {
		return fmt.Sprintf("%q...", s[:most])
	}
	return fmt.Sprintf("%q", s)
}

// InitialMemberID returns the member ID that etcd assigns to an initial member: the first eight bytes
// of the SHA-1 of its sorted peer URLs and the cluster token
// (server/etcdserver/api/membership/member.go, computeMemberID).
func InitialMemberID(peerURLs []string, token string) ID {
	return hashID([]byte(strings.Join(sorted(peerURLs), "") + token))
}

// InitialClusterID returns the cluster ID that etcd derives from the member IDs of the
// initial members (membership/cluster.go, genID).
func InitialClusterID(members []ID) ID {
	var b []byte
	for _, id := range sorted(members) {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	return hashID(b)
}

// hashID also works with GODEBUG=fips140=only, because the hash protects nothing.
func hashID(b []byte) ID {
	var sum [sha1.Size]byte
	fips140.WithoutEnforcement(func() { sum = sha1.Sum(b) })
	return ID(binary.BigEndian.Uint64(sum[:8]))
}
