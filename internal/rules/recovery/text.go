package recovery

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Explanation has the parts of a text about a plan, for a caller that lays them out itself.
type Explanation struct {
	Summary  string
	Members  []MemberRow
	Sections []Section
	Steps    []Instructions
}

// MemberRow says how new the data of a member is.
type MemberRow struct{ Name, Host, LastEntry, Role string }

// Section is a list with a title. It may be empty.
type Section struct {
	Title string
	Items []string
}

// Instructions are the sentences of one step, at least one. Each may announce a command.
type Instructions []struct{ Text, Command string }

// Explain explains the plan and lists the commands to run next, for an operator who has never done a recovery. The
// parameter file is the path to which the plan is written.
func (p Plan) Explain(file string) Explanation {
	return Explanation{
		Summary: p.Chosen.nameWithHost() + " has the newest data. The cluster starts again from it, with that one member.",
		Members: p.memberRows(),
		Sections: []Section{
			{"Will be lost", p.lostWrites()},
			{"May be lost", p.possiblyLostWrites()},
			{"Will be committed", p.newlyCommitted()},
			{"Excluded members", p.exclusionText()},
			{"Note", p.notes()},
		},
		Steps: p.steps(file),
	}
}

// memberRows describes all members. It shows no times, because raft entries have none, and file times
// mislead: etcd also writes to its log when it starts or votes, so old data can be in a recently modified file.
func (p Plan) memberRows() (rows []MemberRow) {
	for _, s := range p.Survivors {
		rows = append(rows, MemberRow{s.displayName(), s.hostName(), s.lastEntry(), p.role(s)})
	}
	for _, m := range p.membersWithoutFile() {
		rows = append(rows, MemberRow{m.displayName(), "-", "-", "no data"})
	}
	return rows
}

func (p Plan) role(s Survivor) string {
	switch {
	case s.Member == p.Chosen.Member && s.isLearner():
		return "becomes the cluster (a learner)"
	case s.Member == p.Chosen.Member:
		return "becomes the cluster"
	case s.Left != nil:
		return "left the cluster when its host powered off"
	case s.isRemoved() || !has(p.Chosen.allMembers(), s.Member):
		return "outdated: had already been removed"
	case s.compareData(p.Chosen) == 0:
		return "equally new"
	case s.LastIndex < p.Chosen.LastIndex:
		return fmt.Sprintf("%d entries behind", p.Chosen.LastIndex-s.LastIndex)
	}

	return "older"
}

// membersWithoutFile returns the excluded members that have no survivor file.
func (p Plan) membersWithoutFile() []Member {
	g := input{survivors: p.Survivors}
	return filter.Drop(p.Barred, func(m Member) bool { return g.hasFile(m.ID) })
}

func (s Survivor) lastEntry() string {
	return fmt.Sprintf("term %d, entry %d", s.LastTerm, s.LastIndex)
}

func (s Survivor) nameWithHost() string {
	if s.hostName() == s.displayName() || !isPlainWord(s.Host) {
		return s.displayName()
	}
	return fmt.Sprintf("%s on %s", s.displayName(), s.hostName())
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// lostWrites describes the writes that choosing this survivor discards. A member with an older last term may have
// entries that the chosen one lacks. The leader of the later term had every committed entry, so those entries were
// never committed.
func (p Plan) lostWrites() (lostWrites []string) {
	var longer, left []string
	for _, s := range p.Survivors {
		switch {
		case p.Chosen.recoveredWithout(s):
			left = append(left, s.displayName())
		case s.LastTerm < p.Chosen.LastTerm && s.LastIndex > p.Chosen.Commit:
			longer = append(longer, s.displayName())
		}
	}

	if len(longer) > 0 {
		lostWrites = append(lostWrites, fmt.Sprintf("At most the last writes that %s received "+
			"while it was partitioned from the others. No client was told that they succeeded.", joinWithAnd(longer)))
	}

	if len(left) > 0 {
		lostWrites = append(lostWrites, fmt.Sprintf("Any writes that %s accepted outside the recovered cluster: "+
			"an earlier recovery left that data behind. If it served clients more recently, make a new plan from its files only.",
			joinWithAnd(left)))
	}

	if len(lostWrites) == 0 {
		return []string{"Nothing that is on these disks."}
	}

	return lostWrites
}

// recoveredWithout reports whether this survivor's cluster went through a recovery that left the other survivor
// behind. A recovery raises the term by at least a thousand, to a million or more. The two logs then cannot be
// compared.
func (s Survivor) recoveredWithout(other Survivor) bool {
	return s.LastTerm >= 1e6 && s.LastTerm-other.LastTerm >= 1e3 && !has(s.Members, other.Member)
}

// MayLoseWrites reports whether the lost members may have acknowledged writes that no survivor has.
func (p Plan) MayLoseWrites() bool { return p.lostQuorum() != nil }

func (p Plan) possiblyLostWrites() []string {
	switch gone := p.lostQuorum(); {
	case gone != nil && p.Chosen.Left != nil:
		return []string{p.lostAfterDeparture(gone)}
	case gone != nil:
		return []string{fmt.Sprintf("Acknowledged writes after entry %d, if there were any: "+
			"%s could have acknowledged them without these disks. The data does not show how old that entry is.",
			p.Chosen.LastIndex, names(gone))}
	}
	return []string{"Nothing: each acknowledged write is on at least one of these disks."}
}

// lostQuorum returns the lost voters if they form a quorum, and otherwise nil. A write is acknowledged once a quorum
// has it. So if the lost voters are fewer than a quorum, every acknowledged write is on at least one survivor, and
// therefore on the chosen one.
func (p Plan) lostQuorum() []Member {
	g := input{survivors: p.Survivors}
	for _, list := range p.Chosen.effectiveLists() {
		gone := filter.Drop(voters(list), g.canVote)
		if len(gone) >= quorum(list) {
			return gone
		}
	}
	return nil
}

// newlyCommitted describes the entries that no survivor knows to be committed, and that the recovery commits.
func (p Plan) newlyCommitted() []string {
	known := uint64(0)
	for _, s := range p.Survivors {
		known = max(known, s.Commit)
	}

	n := p.Chosen.LastIndex - min(known, p.Chosen.LastIndex)
	if n == 0 {
		return []string{"No unacknowledged writes."}
	}

	last := fmt.Sprintf("%d entries", n)
	if n == 1 {
		last = "entry"
	}

	return []string{fmt.Sprintf("The last %s in the log of %s, acknowledged or not: "+
		"a client that got an error or a timeout may find that its write took effect.", last, p.Chosen.displayName())}
}

func (p Plan) exclusionText() []string {
	if len(p.Barred) == 0 {
		return nil
	}
	if p.Chosen.Unadopted {
		return []string{names(p.Barred) + ". Hosts that are not adopted do not stay out by themselves: " +
			"if enough of them start etcd, with or without their data, there are two clusters."}
	}
	return []string{fmt.Sprintf("%s. A host with the old data of an excluded member refuses to start etcd "+
		"once it can reach the recovered cluster.", names(p.Barred))}
}

func (p Plan) notes() []string {
	notes := p.outdatedFileNotes()
	if p.Chosen.Left != nil { // that also explains why its member lists differ from the others
		return append(notes, fmt.Sprintf("%s had left the cluster, and the recovery undoes that. "+
			"The last voter is a quorum by itself: if its host boots again and does not reach the recovered cluster, "+
			"there are two clusters. Destroy that host first.", p.Chosen.displayName()))
	}

	if differ := p.survivorsWithOtherList(); len(differ) > 0 {
		notes = append(notes, fmt.Sprintf("%s has a different member list than %s, because the membership was being changed. "+
			"The plan uses the newest list, which is that of %s: %s.",
			joinWithAnd(differ), p.Chosen.displayName(), p.Chosen.displayName(), names(p.Chosen.lastMemberList())))
	}

	if p.Chosen.Next != nil {
		notes = append(notes, fmt.Sprintf("The log of %s ends with a membership change that may not have been acknowledged: from %s to %s.",
			p.Chosen.displayName(), names(p.Chosen.Members), names(p.Chosen.Next)))
	}

	return notes
}

// outdatedFileNotes returns a note for each file that was collected before another host last wrote to its log, because
// the cluster may have run again in between. The hosts' clocks may differ, so this is left to the operator.
func (p Plan) outdatedFileNotes() (notes []string) {
	for _, s := range p.Survivors {
		later := slices.IndexFunc(p.Survivors, func(other Survivor) bool { return other.Member != s.Member && other.Written.After(s.Taken) })
		if later >= 0 && !s.Taken.IsZero() {
			notes = append(notes, fmt.Sprintf("The file from %s was collected at %s, and the data of %s was written later. "+
				"If etcd ran on %s after that, its data may be the newest: run elastic-etcd recover collect there again, and make a new plan.",
				s.displayName(), formatTime(s.Taken), p.Survivors[later].displayName(), s.hostName()))
		}
	}
	return notes
}

// survivorsWithOtherList returns the survivors whose last member list differs from that of the chosen one.
func (p Plan) survivorsWithOtherList() []string {
	var differ []string
	for _, s := range p.Survivors {
		if len(s.lastMemberList()) != len(p.Chosen.lastMemberList()) || len(union(s.lastMemberList(), p.Chosen.lastMemberList())) != len(s.lastMemberList()) {
			differ = append(differ, s.displayName())
		}
	}
	return differ
}

// steps returns the instructions that the operator follows next on each host.
func (p Plan) steps(file string) []Instructions {
	name := format.ShellWord(path.Base(file))
	chosen := p.Chosen.hostName()
	scp := fmt.Sprintf("scp %s %s:", format.ShellWord(file), cmp.Or(plainOrEmpty(p.Chosen.Host), "HOST"))
	apply := fmt.Sprintf("elastic-etcd recover apply %s --confirm %s%s", name, p.ID, p.Chosen.unitFlag())
	steps := []Instructions{
		p.stopStep(),
		{{"Copy the plan to " + chosen + ", if it is not there yet:", scp}},
		{{"On " + chosen + ", run:", apply}},
	}
	if p.Chosen.Unadopted {
		return p.stepsUnadopted(steps, name)
	}
	if p.Chosen.Group {
		return p.stepsInGroup(steps, name)
	}

	steps = append(steps, Instructions{{Text: fmt.Sprintf("On each other host without --hosts or --discovery, "+
		"set ELASTIC_ETCD_CLUSTER_SIZE=%d in its configuration.", len(p.Chosen.lastMemberList()))}})
	steps = append(steps, p.rejoinSteps()...)
	if gone := p.membersWithoutFile(); len(gone) > 0 {
		steps = append(steps, Instructions{{Text: fmt.Sprintf("For each member without data (%s), boot a fresh host. It joins by itself.", names(gone))}})
	}

	return append(steps, Instructions{{"When all have joined, check the result:", "elastic-etcd recover verify " + name}})
}

// stepsInGroup returns the instructions for an auto-scaling group, given the instructions up to and including recover
// apply. The verification is not a separate step, because new hosts only appear once the group's replacements are
// resumed.
func (p Plan) stepsInGroup(untilApply []Instructions, name string) []Instructions {
	suspend := Instructions{{Text: "Suspend the group's replacements, if you have not yet: " +
		"its health check would replace the hosts whose etcd is stopped, and their data would be lost."}}
	resume := Instructions{{
		"Resume the group's replacements. New hosts join by themselves. When all have joined, check the result:",
		"elastic-etcd recover verify " + name,
	}}
	return slices.Concat([]Instructions{suspend}, untilApply, p.rejoinSteps(), []Instructions{resume})
}

// stepsUnadopted is like stepsInGroup, for hosts that start etcd without elastic-etcd. No such host joins by itself: it
// would form the old cluster again, or bootstrap an empty one, with others like it.
func (p Plan) stepsUnadopted(untilApply []Instructions, name string) []Instructions {
	steps := slices.Concat(untilApply, p.rejoinSteps())
	if gone := p.membersWithoutFile(); len(gone) > 0 {
		keepOff := Instructions{{
			"If the hosts of " + names(gone) + " come back, boot one at a time, and at once run there:",
			p.Chosen.turnOff(),
		}}
		join := Instructions{{
			"For each member without data, take its host, or a new one with the same settings for etcd but its own " +
				"name and address. Do not start etcd there, but copy elastic-etcd to it, and run:",
			"elastic-etcd doctor" + p.Chosen.unitFlag(),
		}}
		steps = slices.Concat(steps[:1], []Instructions{keepOff}, steps[1:], []Instructions{join})
	}

	return append(steps,
		Instructions{{"When all have joined, check the result:", "elastic-etcd recover verify " + name}},
		Instructions{{"Then see how to adopt the cluster, for backups and safe starts:", "elastic-etcd adopt"}})
}

// unitFlag returns what a command on this survivor's host needs in place of a configuration, with a leading space.
func (s Survivor) unitFlag() string {
	if !s.Unadopted || !isPlainWord(s.Unit) {
		return ""
	}
	return " --unit=" + s.Unit
}

func (p Plan) rejoinSteps() (steps []Instructions) {
	for _, s := range p.Survivors {
		if s.Member != p.Chosen.Member {
			steps = append(steps, s.rejoinStep())
		}
	}
	return steps
}

// rejoinStep returns the instruction that turns an excluded survivor into a new member.
func (s Survivor) rejoinStep() Instructions {
	if s.Left != nil {
		return Instructions{{Text: fmt.Sprintf("Do nothing on %s: it has left, so it joins by itself while its unit runs.", s.hostName())}}
	}

	repair := fmt.Sprintf("elastic-etcd repair --yes %s%s", joiner.MembersFlag(s.Member), s.unitFlag())
	run := "When that is done, on " + s.hostName() + ", run"
	if isPlainWord(s.Unit) {
		return Instructions{{run + ":", repair}}
	}
	return Instructions{{run + " this with the flags of that host, and then start its etcd:", repair}}
}

// RepairLine returns the command for the host of any member that the plan leaves behind.
func (p Plan) RepairLine() advice.Advice {
	var barred []joiner.ID
	for _, m := range p.Barred {
		barred = append(barred, m.ID)
	}
	return joiner.Policy{Unit: plainOrEmpty(p.Chosen.Unit)}.RepairLine(barred...)
}

// stopStep returns the instructions that stop etcd on the other survivors.
func (p Plan) stopStep() (step Instructions) {
	for _, s := range p.Survivors {
		mustStop := s.Member != p.Chosen.Member && s.Left == nil
		if stop := s.turnOff(); stop != "" && mustStop {
			step = append(step, Instructions{{"On " + s.hostName() + ":", stop}}...)
		}
	}

	why := "On every host but " + p.Chosen.hostName() + ", keep etcd stopped, because the old members could form the old cluster again."
	if len(step) == 0 {
		return Instructions{{Text: why}}
	}

	step[0].Text = why + " " + step[0].Text
	return step
}

// systemctl returns intro followed by a systemctl command for this survivor's unit, or "" if the unit is unknown. It
// does not guess etcd.service, which could be a different etcd on the same host.
func (s Survivor) systemctl(intro, verb string) string {
	if !isPlainWord(s.Unit) {
		return ""
	}
	return intro + "systemctl " + verb + " " + s.Unit
}

// turnOff returns the command that keeps an unadopted survivor's etcd off, or "". On any other host, recover collect has
// done that.
func (s Survivor) turnOff() string {
	if !isPlainWord(s.Unit) || !s.Unadopted {
		return ""
	}
	return string(startblock.TurnOff(s.Unit))
}

func plainOrEmpty(s string) string {
	if isPlainWord(s) {
		return s
	}
	return ""
}
