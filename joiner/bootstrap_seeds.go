package joiner

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// etcd derives a cluster's ID from the peer URLs and the cluster token. With a configured token, each bootstrap from
// the same list would have the same ID, and a disk of an earlier one could win an election and overwrite the others.
// So the listed hosts generate a token for each bootstrap, and etcd itself rejects such a disk:
//
//  1. Each run draws a random seed, which is part of its proof. A seed on the disk would repeat in an image.
//  2. A host that has the proofs of all others hashes all seeds into a token. It appends that to its bootstrap record,
//     and only then shows it in its proof.
//  3. It starts etcd once a later observation gives the same token, and shows it in the proofs of all others.
//  4. It also starts if a listed host runs an etcd whose cluster ID follows from any token in its record.
//  5. A host whose etcd never had a leader begins again, once so many hosts lack its token that no quorum is possible.
//
// Two tokens never both start, because each host records first and observes afterwards. A crash blocks nothing, because
// nobody starts before everybody has the token on disk. Only lost disks need step 5.

// generatedPrefix begins each generated token. The ID of the list follows, and then the hash of the seeds.
const generatedPrefix = "elastic-etcd-"

// SampleToken stands for a generated token in the checks that run before the hosts have agreed on one.
const SampleToken = generatedPrefix + "0-0"

// IsGeneratedToken reports whether a cluster token is one that hosts have agreed on, and so no setting of an operator.
func IsGeneratedToken(token string) bool {
	list, hash, _ := strings.Cut(strings.TrimPrefix(token, generatedPrefix), "-")
	return strings.HasPrefix(token, generatedPrefix) && hash != "" && strings.Trim(list+hash, "0123456789abcdef") == ""
}

// maxTokens limits a bootstrap record while etcd keeps failing before it creates its data. Once an etcd runs, its host
// gives no proof, so no further tokens push that etcd's out.
const maxTokens = 16

// Tokens returns all cluster tokens in the record, with the latest at the end.
func (r BootstrapRecord) Tokens() []string { return append(slices.Clone(r.EarlierTokens), r.Token) }

// unusedTokens returns the tokens with which this host may still start etcd as an initial member.
func (d Disk) unusedTokens() []string {
	if d.Record == nil || d.Record.Spent {
		return nil
	}
	return d.Record.Tokens()
}

// recordedTokens returns the unusedTokens that were generated for the current list. With any other, this host would not
// start, so it must not keep another host from beginning again.
func (b bootstrapping) recordedTokens() []string {
	return filter.Keep(b.o.Disk.unusedTokens(), func(t string) bool { return strings.HasPrefix(t, b.tokenPrefix()) })
}

func (b bootstrapping) tokenPrefix() string {
	return generatedPrefix + b.list.clusterID().String() + "-"
}

// tokenOfSeeds requires the proofs of all others. It sorts them, because the order of the list may differ between hosts.
func (b bootstrapping) tokenOfSeeds() string {
	proofs := []EmptyHost{b.ownProof()}
	for _, peer := range b.otherPeers() {
		proof, _ := b.o.proofOf(peer.URLs)
		proofs = append(proofs, proof)
	}
	slices.SortFunc(proofs, func(one, other EmptyHost) int { return cmp.Compare(one.Member, other.Member) })

	sum := sha256.Sum256(fmt.Appendf(nil, "%q", mapped(proofs, func(h EmptyHost) string { return h.Seed })))
	return fmt.Sprintf("%s%x", b.tokenPrefix(), sum[:16])
}

// withToken returns the input of the same decision, with the IDs that the listed hosts have under a generated token.
func (b bootstrapping) withToken(token string) bootstrapping {
	b.list = b.list.withToken(token)
	b.ownEntry = Registration(b.p.Name, b.p.PeerURLs, token)
	return b
}

func (m initialMembers) withToken(token string) initialMembers {
	m.token = token
	m.ids = mapped(m.peers, func(p Peer) ID { return InitialMemberID(p.URLs, token) })
	return m
}

// agreeOnToken is steps 2 and 3.
func (b bootstrapping) agreeOnToken() *Plan {
	token := b.tokenOfSeeds()
	agreed := b.withToken(token)
	if !agreed.hasRecord() {
		plan := agreed.list.recordStep(agreed.ownEntry)
		if b.list.size > 1 {
			plan.Text += "; the others have shown that they have no data"
		}
		return plan
	}

	if behind := b.othersWhere(func(h EmptyHost) bool { return h.LatestToken() != token }); len(behind) > 0 {
		return wait(InitialMembersUnproven,
			fmt.Sprintf("%s: all initial members are empty, and agree on a cluster token (not yet: %s)",
				b.list.source, quotedNames(behind)),
			"if this takes more than a few seconds, the log of those hosts says what they are waiting for")
	}

	return agreed.emitBootstrap()
}

// followStartedEtcd is step 4. The answer needs no TLS, because this host's own record is what allows the start: it
// shows that all hosts were empty, and that its etcd has not run since. Snapshots are no obstacle, because they may be
// those of this very cluster. A record of its membership is one, because the data directory may then have been rolled
// back.
//
// An etcd of another cluster is no obstacle either. It runs on an old disk, and rejects the messages of this one.
func (b bootstrapping) followStartedEtcd() *Plan {
	if b.o.Past.Record != "" && b.o.HasPast() {
		return nil
	}

	for _, token := range slices.Backward(b.recordedTokens()) { // an old disk may run with an earlier one
		started := b.withToken(token)
		if !slices.ContainsFunc(b.o.Views, started.list.isServedBy) {
			continue
		}

		started.o.Views = filter.Keep(b.o.Views, func(v View) bool { return v.ClusterID == started.list.clusterID() })
		if plan := started.checkViewsMatchList(); plan != nil {
			return plan
		}
		if !started.hasRecord() { // this host has recorded a later token, which will never start
			return started.list.recordStep(started.ownEntry)
		}
		return started.emitBootstrap()
	}
	return nil
}

// recordLateInitialMember is step 4 for a host that starts after the others have formed a quorum. It applies if their
// token is not the latest in its record.
func (j joining) recordLateInitialMember(m Member) *Plan {
	token, found := find(j.o.Disk.unusedTokens(), func(t string) bool { return InitialMemberID(m.PeerURLs, t) == m.ID })
	if !found || !IsGeneratedToken(token) || m.Started() || m.Health.Match > 0 {
		return nil
	}

	return &Plan{
		Step:         StepRecord,
		Reason:       InitialMemberRecord,
		Entry:        new(Registration(j.p.Name, j.p.PeerURLs, token)),
		ClusterToken: token,
		Text:         fmt.Sprintf("cluster %s has an earlier token of this host's bootstrap record: recording it as the latest", j.c.ID),
	}
}

// RecordAfter returns the bootstrap record that a plan with StepRecord asks for.
func (o Observation) RecordAfter(plan Plan) BootstrapRecord {
	id, _ := ParseID(plan.Entry.Key)
	token := plan.ClusterToken
	if token == "" {
		return BootstrapRecord{Token: o.Discovery.Token, MemberID: id}
	}

	r := BootstrapRecord{Token: token, MemberID: id, FreshStart: o.Disk.PermitsFreshStart()}
	if old := o.Disk.Record; old != nil && IsGeneratedToken(token) {
		ofList := token[:strings.LastIndex(token, "-")+1]
		earlier := filter.Keep(old.Tokens(), func(t string) bool { return t != token && strings.HasPrefix(t, ofList) })
		r.EarlierTokens = earlier[max(len(earlier)+1-maxTokens, 0):]
	}
	return r
}

// HostsToAskAboutBootstrap returns the peer URLs whose proofs abandonBootstrap needs, or nil if it cannot apply.
// The data needs no bootstrap record, because a run that is killed while it archives the data has deleted that already.
func (o Observation) HostsToAskAboutBootstrap() []string {
	if !o.Disk.Unformed || o.Discovery.hasRegistrations() {
		return nil
	}
	return o.Disk.peerURLsInData()
}

// IsBootstrapAbandoned reports whether this host's data belongs to a cluster that has never had a leader, and never
// will. A host that lacks a token cannot get it again, because the run that had this host's seed has ended.
func (o Observation) IsBootstrapAbandoned() bool {
	lacksToken := func(m Member) bool {
		proof, isEmpty := o.proofOf(m.PeerURLs)
		isOfMember := func(token string) bool { return InitialMemberID(m.PeerURLs, token) == m.ID }
		provesLack := isEmpty && !slices.ContainsFunc(proof.Tokens, isOfMember)
		return m.ID != o.Disk.MemberID && (provesLack || o.runsOtherBootstrap(m))
	}
	size := len(o.Disk.Members)
	return len(o.HostsToAskAboutBootstrap()) > 0 && size-count(o.Disk.Members, lacksToken) < quorum(size)
}

// runsOtherBootstrap reports whether the host of a member runs an etcd of another cluster that has not formed, as after
// a boot from an old image. That host gives no proof, so each of the two would wait for the other. It loses all its
// tokens if it begins again. Data without a generated token is exempt, because its host may be unable to bootstrap.
func (o Observation) runsOtherBootstrap(m Member) bool {
	isOther := func(v View) bool {
		isUnformed := !slices.ContainsFunc(v.Members, Member.Started)
		return isUnformed && v.ClusterID != o.Disk.ClusterID && overlap(m.PeerURLs, []string{v.From})
	}
	return o.Disk.Record != nil && IsGeneratedToken(o.Disk.Record.Token) && slices.ContainsFunc(o.Views, isOther)
}

// abandonBootstrap is step 5. The data holds nothing but the list of initial members, so a forged proof costs no write.
func (r resuming) abandonBootstrap() *Plan {
	if !r.o.IsBootstrapAbandoned() {
		return nil
	}
	return &Plan{
		Step:   StepArchive,
		Reason: BootstrapAbandoned,
		Text: fmt.Sprintf("cluster %s has never had a leader, and too many of its initial members have lost their record "+
			"of it: archiving the data in %q, so that the bootstrap begins again", r.o.Disk.ClusterID, r.p.DataDir),
	}
}
