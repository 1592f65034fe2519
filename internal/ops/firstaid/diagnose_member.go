package firstaid

// The troubles of this host's own member, while other hosts have a quorum.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// otherCluster finds a cluster that has a quorum, and in which this host should be although its data says otherwise.
// An address in an old initial-cluster may lead to an unrelated cluster by now, so that alone is no evidence.
func (e examination) otherCluster() *advice.Form {
	disk := e.Seen.Disk
	hasOwnQuorum := e.Status.Quorum && e.Status.Cluster.ID == disk.ClusterID
	expectsThisHost := func(c joiner.Cluster) bool {
		isListed := func(m joiner.Member) bool { return hasURL(c.Members, m.PeerURLs) }
		hasFormerPeer := slices.ContainsFunc(disk.Members, isListed)
		return c.ID != disk.ClusterID && (hasURL(c.Members, e.ownURLs) || (hasFormerPeer && !hasOwnQuorum))
	}

	i := slices.IndexFunc(e.Seen.Clusters, expectsThisHost)
	if disk.ClusterID == 0 || i < 0 {
		return nil
	}

	other := e.Seen.Clusters[i]
	peers := filter.Keep(other.Members, func(m joiner.Member) bool { return m.Health.Reached != "" })
	form := &advice.Form{
		Verdict: "This host has the data of another cluster than " + e.names(peers),
		Effect:  "The two have different keys, and etcd logs \"cluster ID mismatch\".",
		Cause:   fmt.Sprintf("They are cluster %s, which has a quorum. This host is in %s.", other.ID, disk.ClusterID),
	}

	form.Steps = []advice.Advice{e.keepOwnKeys(), e.moveAsideAndJoin()}
	return form
}

// twin finds a stopped member whose IDs run on another host under another name. A restore with etcd's defaults gives all
// hosts the same IDs.
func (e examination) twin() *advice.Form {
	disk := e.Seen.Disk
	isOwn := func(m joiner.Member) bool { return m.ID == disk.MemberID }
	mine, theirs := filter.Keep(disk.Members, isOwn), filter.Keep(e.Status.Cluster.Members, isOwn)
	isElsewhere := len(mine) == 1 && len(theirs) == 1 && e.Status.IsHealthy(theirs[0]) && theirs[0].Name != mine[0].Name
	if disk.Running || !e.Status.Quorum || e.Status.Cluster.ID != disk.ClusterID || !isElsewhere {
		return nil
	}

	var correct advice.Advice
	if e.Status.Cluster.IsAloneAtLocalhost() {
		correct = advice.Of("on %s, correct its peer URL, which is localhost: `elastic-etcd adopt --yes`", e.names(theirs)).
			OnHosts(theirs[0].Name)
	}
	return &advice.Form{
		Verdict: "This host has the data of another cluster than " + e.names(theirs),
		Effect:  "The two have the same IDs, but each may have writes that the other lacks.",
		Steps: []advice.Advice{
			advice.Of("if you need keys that only this host has, save them before you go on.").If(advice.AsStated), correct, e.moveAsideAndJoin(),
		},
	}
}

// moveAsideAndJoin has two commands, because a plain repair refuses the data of another cluster.
func (e examination) moveAsideAndJoin() advice.Advice {
	aside := "elastic-etcd repair --for-restore --yes " + joiner.MembersFlag(e.Seen.Disk.MemberID) + " && "
	return e.rejoin("move this host's data aside, and join the others", aside)
}

// keepOwnKeys returns the step that comes before the advice to give up this host's data. That data may be the only
// copy, because the other hosts may have lost theirs, and may then have bootstrapped an empty cluster. In that case the
// operator recovers from this host instead. The others must be turned off first, because a quorum of them could
// overwrite its data.
func (e examination) keepOwnKeys() advice.Advice {
	disk := e.Seen.Disk
	others := filter.Drop(disk.Members, func(m joiner.Member) bool { return m.ID == disk.MemberID })
	step := advice.Of("if only this host has the keys that your clients need, skip the next step. "+
		"Instead, turn etcd off on the other hosts: `%s`", startblock.TurnOff(e.Unit)).On(advice.OtherHosts)
	if len(others) > 0 {
		lost := lostList(rollout.ByName(others))
		step = advice.Of("%s; and then run here: `elastic-etcd recover --lost=%s`", step, lost)
	}
	return step.If(advice.AsStated)
}

// hasURL reports whether a member has one of the peer URLs. It ignores loopback URLs, which identify no host.
func hasURL(members []joiner.Member, peerURLs []string) bool {
	isGiven := func(url string) bool { return slices.Contains(peerURLs, url) && !joiner.Loopback(url) }
	return slices.ContainsFunc(members, func(m joiner.Member) bool { return slices.ContainsFunc(m.PeerURLs, isGiven) })
}

// rejoin returns the step that lets this host join as a new member. beforeRepair is empty, or a command that ends with
// " && ".
func (e examination) rejoin(text string, beforeRepair advice.Shell) advice.Advice {
	member := joiner.MembersFlag(cmp.Or(e.Seen.Disk.MemberID, e.Status.Self))
	return advice.Of("%s. That deletes nothing, and takes about a minute: `%selastic-etcd repair --yes %s%s`",
		text, beforeRepair, member, e.startDependents())
}

// start returns the command that starts etcd on the data that it has.
func (e examination) start(options ...string) advice.Shell {
	if e.isBlocked {
		return startblock.Lift(e.Unit) + " && " + e.startUnit(options...)
	}
	return e.startUnit(options...)
}

func (e examination) startUnit(options ...string) advice.Shell {
	verb := []string{"systemctl", "start"}
	if e.isDisabled {
		verb = []string{"systemctl", "enable", "--now"}
	}
	return advice.Args(slices.Concat(verb, options, []string{e.Unit})...) + e.startDependents(options...)
}

// startDependents continues a command. systemd stops the units that require etcd together with it, but does not start
// them with it.
func (e examination) startDependents(options ...string) advice.Shell {
	if len(e.dependents) == 0 {
		return ""
	}
	return " && " + advice.Args(slices.Concat([]string{"systemctl", "start"}, options, e.dependents)...)
}

// ownMember is for a cluster that has a quorum without this host.
func (e examination) ownMember() *advice.Form {
	s, disk := e.Status, e.Seen.Disk
	// Without its data, etcd runs only until it learns that its member has started before. systemd then restarts it.
	hasLostData := disk.State == joiner.DiskFresh && s.Own().Started()
	isOut := s.Data == joiner.OwnRemoved || hasLostData || !disk.Running
	if !s.Quorum || !isOut || disk.Unread != "" || s.IsHealthy(s.Own()) {
		return nil
	}

	form := &advice.Form{Effect: e.effectOfMissing("The other members still accept"), Cause: e.lastErrorText()}
	rejoin := append(disk.StepsBeforeJoin(), e.rejoin("let this host join as a new member, which gets the data from the others", ""))
	switch {
	case disk.Unmounted != nil:
		form.Verdict = "The disk with this host's data is not mounted"
		form.Steps = []advice.Advice{advice.Of("%s.", disk.Unmounted.Advice()), checkAgain}
	case disk.State == joiner.DiskFresh:
		form.Verdict = "This host's etcd has no data"
		if hasLostData {
			form.Verdict = "This host's etcd has lost its data"
		}
		form.Cause = fmt.Sprintf("%s is empty, and a plain start of etcd cannot get the data back.", e.Policy.DataDir)
		form.Steps = rejoin
	case disk.State == joiner.DiskDamaged:
		form.Verdict = "The data of this host's etcd is damaged"
		form.Cause = format.Capitalize(disk.Detail) + "."
		form.Steps = rejoin
	case s.Data == joiner.OwnRemoved:
		form.Verdict = "This host's member has been removed from the cluster"
		form.Steps = rejoin
	case s.Data != joiner.OwnMember: // a copy, or unrelated data, for which the usual advice is right
		return nil
	case joiner.DisownedData(e.Policy, e.Seen) != nil:
		// Hosts without data have bootstrapped again from the same list, so their cluster even has the same IDs.
		form.Verdict, form.Effect = "This host's data is not from the cluster that the others run now", ""
		form.Cause = "Do not start etcd here: one of the two would overwrite the keys of the other."
		form.Steps = []advice.Advice{e.keepOwnKeys(), e.rejoin("move this host's data aside, and join the others", "")}
	case e.LastError != "":
		form.Verdict = "This host's etcd has failed"
		form.Steps = []advice.Advice{
			advice.Of("remove that cause, and start etcd: `%s`", e.start()),
			e.rejoin("only if etcd keeps failing on its data, join as a new member", ""),
		}
	default:
		form.Verdict = "This host's etcd is stopped"
		form.Steps = []advice.Advice{
			advice.Of("start it, on the data that it has: `%s`", e.start()),
			advice.Of("if it does not start, see why: `elastic-etcd doctor`"),
		}
	}
	return form
}

// blockedStart is for a member that is well, but has the drop-in of a recovery that was given up.
func (e examination) blockedStart() *advice.Form {
	if !e.isBlocked || !e.Status.Quorum || !e.Status.IsHealthy(e.Status.Own()) {
		return nil
	}
	return &advice.Form{
		Verdict: "This host's etcd runs, but its next start would fail",
		Cause:   "Its unit still has the drop-in that keeps etcd off during a recovery.",
		Steps:   []advice.Advice{advice.Of("remove the drop-in, which restarts nothing: `%s`", startblock.Lift(e.Unit))},
	}
}

func (e examination) lastErrorText() string {
	if e.LastError == "" {
		return ""
	}
	return "Its log ends with: " + e.LastError
}

// unfinishedRestore comes before the troubles that such a host seems to have.
func (e examination) unfinishedRestore() *advice.Form {
	if !e.isBlocked || e.job.Command() != "restore" || e.Seen.Disk.Running {
		return nil
	}

	form := &advice.Form{
		Verdict: "A restore on this host has not finished, so etcd cannot start",
		Steps: []advice.Advice{advice.Of("unless it is still running, complete it: `cd %s && elastic-etcd %s && %s`",
			cmp.Or(e.job.Dir, "/"), advice.Args(e.job.Args...), e.startUnit())},
	}
	if n := len(e.Seen.Disk.Archives); n > 0 {
		form.Cause = e.Seen.Disk.Archives[n-1] + " has its earlier data."
	}
	return form
}

func (e examination) hasLeft() *advice.Form {
	if !e.Seen.Disk.KeptOff.HasLeft() || e.Seen.Disk.Running {
		return nil
	}
	return &advice.Form{
		Verdict: "This host has left its cluster, so its etcd stays off",
		Steps:   []advice.Advice{e.rejoin("only if it should join again, let it get the data from the others", "").If(advice.AsStated)},
	}
}
