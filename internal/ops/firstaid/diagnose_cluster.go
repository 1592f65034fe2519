package firstaid

// The troubles of a cluster that has a quorum, and whose member on this host is well.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

func (e examination) noSpace() *advice.Form {
	if !e.Status.Quorum || !slices.Contains(e.Status.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}

	// Some versions of etcd crash if the disk is too full for a defragmentation. maintain --nospace leaves such a
	// member to its own host, which alone can see whether the disk has room.
	var elsewhere advice.Advice
	isFragile := func(m joiner.Member) bool {
		return m.ID != e.Status.Self && !m.Learner && m.Health.Reached != "" && !m.SurvivesFailedDefrag()
	}
	if fragile := filter.Keep(e.members(), isFragile); len(fragile) > 0 {
		elsewhere = advice.Of("with this version of etcd, each host has to free its own space. Copy %s to %s, and run "+
			"there, on one after the other: `elastic-etcd maintain --nospace`", e.Invocation.Files(), e.names(fragile)).
			OnHosts(memberNames(fragile)...)
	}

	return new(FullDatabase(elsewhere, advice.Of("if that frees too little, delete keys, or raise quota-backend-bytes in "+
		"etcd's settings and restart one member at a time. Then repeat the step before.")))
}

// FullDatabase describes the alarm NOSPACE. The steps follow the one that discards the history.
func FullDatabase(steps ...advice.Advice) advice.Form {
	discard := advice.Of("discard old revisions, which keeps all current keys: `elastic-etcd maintain --nospace`")
	return advice.Form{
		Verdict: "The database is full: the cluster accepts only reads and deletions",
		Cause:   "It has reached its quota, so etcd has raised the alarm NOSPACE.",
		Steps:   append([]advice.Advice{discard}, steps...),
	}
}

// differingData is for members whose keys differ from those of a quorum. That quorum is not always right, because hosts
// without data may have bootstrapped it with the same IDs.
func (e examination) differingData() *advice.Form {
	d := e.Status.Divergence
	differing := filter.Keep(e.members(), func(m joiner.Member) bool { return slices.Contains(d.Differing, m.ID) })
	if len(differing) == 0 || d.IsTied() {
		return nil
	}

	form := &advice.Form{
		Verdict: "The data of " + e.names(differing) + " differs from that of the other members",
		Effect:  "Clients read other values there.",
		Steps:   []advice.Advice{e.lookAt(differing)},
	}
	if slices.Contains(d.Differing, e.Status.Self) {
		form.Steps = []advice.Advice{e.keepOwnKeys(), e.rejoin("move this host's data aside, and join the others", "")}
	}
	return form
}

// missingMembers returns the voters that are not healthy, unless another trouble explains that.
func (e examination) missingMembers() []joiner.Member {
	return filter.Keep(e.members(), func(m joiner.Member) bool {
		isDated := slices.ContainsFunc(e.membersWithDatedCertificate(), func(d joiner.Member) bool { return d.ID == m.ID })
		isExplained := isDated || (e.isOwn(m) && (e.ownMember() != nil || e.expired() != nil))
		return !m.Learner && !e.Status.IsHealthy(m) && !isExplained
	})
}

// effectOfMissing is empty beside an alarm, which is a trouble of its own.
func (e examination) effectOfMissing(who string) string {
	if len(e.Status.Alarms()) > 0 {
		return ""
	}
	return who + " reads and writes."
}

// otherMembers is for a cluster that has a quorum.
func (e examination) otherMembers() *advice.Form {
	s := e.Status
	missing := e.missingMembers()
	isOwnDown := e.ownMember() != nil
	if !s.Quorum || len(missing) == 0 || (s.Data != joiner.OwnMember && !isOwnDown) {
		return nil
	}

	form := &advice.Form{Verdict: fmt.Sprintf("%d of %d voters healthy", s.Healthy, s.Voters)}
	if !isOwnDown { // that trouble has the same effect
		form.Effect = e.effectOfMissing("The cluster still accepts")
	}
	if s.Tolerance < 1 {
		form.Verdict += ": if another one fails, the quorum is lost"
	}

	var causes []string
	var down, neverStarted []joiner.Member
	for _, m := range missing {
		name := e.names([]joiner.Member{m})
		switch {
		case m.Health.IsDisplaced():
			causes = append(causes, "The etcd at the address of "+name+" belongs to another cluster.")
			down = append(down, m)
		case m.Health.Reached != "":
			causes = append(causes, "etcd runs on "+name+", but does not keep up with the leader.")
			urls := strings.Join(m.PeerURLs, ", ")
			form.Steps = append(form.Steps, advice.Of("check the network and the firewall at %s.", urls))
			form.Steps = append(form.Steps, e.ifLogContradicts(m)...)
		case m.Health.TLSReason != "":
			causes = append(causes, "TLS with "+name+" fails: "+m.Health.TLSReason+".")
			form.Steps = append(form.Steps, e.lookAt([]joiner.Member{m}))
		case m.ID == s.Self:
			causes = append(causes, "etcd runs on this host, but does not answer.")
			form.Steps = append(form.Steps,
				advice.Of("see whether it is still starting: `journalctl -n 50 -u %s`", e.Unit),
				advice.Of("if it hangs, restart it: `systemctl restart %s`", e.Unit))
		case !m.Started() && m.Name != "": // an initial member, whose host may have the data of an earlier bootstrap
			causes = append(causes, name+" has never started in this cluster.")
			down = append(down, m)
		case !m.Started():
			causes = append(causes, name+" was added as a voter, and has never started.")
			neverStarted = append(neverStarted, m)
		default:
			causes = append(causes, name+" is down.")
			down = append(down, m)
		}
	}

	form.Cause = strings.Join(causes, " ")
	form.Steps = append(form.Steps, e.lookAt(down))
	for _, m := range neverStarted {
		form.Steps = append(form.Steps,
			advice.Of("remove it, which takes about a minute: `elastic-etcd evict %s`", m.ID),
			advice.Of("if it should be a member, %s", e.lookAt([]joiner.Member{m})))
	}
	if len(down) > 0 {
		form.Steps = append(form.Steps, ReplaceHost)
	}
	return form
}

// ifLogContradicts returns the steps for a member that never catches up although the network works. That happens if the
// others have lost their data, and have bootstrapped again with the same IDs.
func (e examination) ifLogContradicts(m joiner.Member) []advice.Advice {
	if m.ID != e.Status.Self {
		return []advice.Advice{advice.Of("if it still does not catch up, %s", e.lookAt([]joiner.Member{m}))}
	}
	return []advice.Advice{e.keepOwnKeys(), e.rejoin("only if it still does not catch up, join as a new member", "")}
}

// ReplaceHost is the step for a host that is lost.
var ReplaceHost = advice.Of("if a host is lost for good, give a new one the same settings for etcd, " +
	"with its own name and address. Do not start etcd there, but run doctor.")

// lookAt sends the operator to other hosts. It must not advise to start etcd there: a host that has lost its data would
// bootstrap a new cluster with another such host, or vote with an empty log.
func (e examination) lookAt(members []joiner.Member) advice.Advice {
	if len(members) == 0 {
		return nil
	}

	// A host that has bootstrapped a cluster of its own may not know the others.
	var endpoints advice.Shell
	isStray := func(m joiner.Member) bool { return m.Health.IsDisplaced() || !m.Started() }
	if own := EndpointOf(e.Status.Own()); own != "" && !joiner.Loopback(own) && slices.ContainsFunc(members, isStray) {
		endpoints = " " + advice.Args("--endpoints="+own)
	}

	return advice.Of("copy %s to %s, and run there: `elastic-etcd doctor%s`",
		e.Invocation.Files(), e.names(members), endpoints).OnHosts(memberNames(members)...)
}

func memberNames(members []joiner.Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}
