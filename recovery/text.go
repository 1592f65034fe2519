package recovery

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// Text says what the plan means, and what to type next, for a human who has never done
// this. file is where the plan is written.
func (p Plan) Text(file string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "PLAN %s: %s has the newest data. The cluster starts again from it, as a cluster of one.\n\n", p.ID, p.Chosen.where())
	p.writeSurvivors(&b)
	writeList(&b, "LOST FOR SURE", p.lost())
	writeList(&b, "MAY BE LOST", p.mayBeLost())
	writeList(&b, "BECOMES REAL", p.becomesReal())
	writeList(&b, "BARRED", p.barred())
	writeList(&b, "NOTE", p.notes())
	b.WriteString("\nWHAT TO DO, in this order\n")
	for i, step := range p.steps(file) {
		fmt.Fprintf(&b, "  %d. %s\n", i+1, indented(step, "     "))
	}
	return b.String()
}

const width = 100

func writeList(b *strings.Builder, title string, items []string) {
	if len(items) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s\n", title)
	for _, item := range items {
		fmt.Fprintf(b, "  - %s\n", indented(item, "    "))
	}
}

// indented wraps a text at width. Lines of the text that begin with a blank are commands
// and stay whole.
func indented(text, indent string) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, " ") {
			lines = append(lines, line)
			continue
		}
		lines = append(lines, wrapped(line, width-len(indent))...)
	}
	return strings.Join(lines, "\n"+indent)
}

func wrapped(text string, width int) []string {
	var lines []string
	for _, word := range strings.Fields(text) {
		if n := len(lines); n > 0 && len(lines[n-1])+1+len(word) <= width {
			lines[n-1] += " " + word
			continue
		}
		lines = append(lines, word)
	}
	return lines
}

// writeSurvivors prints a table with all members. It has no times: entries carry none, and etcd
// also writes to its log when it starts or votes, so an old disk may have a new file.
func (p Plan) writeSurvivors(b *strings.Builder) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "  MEMBER\tHOST\tITS DATA ENDS WITH\tROLE")
	for _, s := range p.Survivors {
		fmt.Fprintf(t, "  %s\t%s\t%s\t%s\n", s.called(), s.at(), s.end(), p.role(s))
	}
	for _, m := range p.gone() {
		fmt.Fprintf(t, "  %s\t-\t-\tno data\n", m.called())
	}
	t.Flush()
}

func (p Plan) role(s Survivor) string {
	switch {
	case s.Member == p.Chosen.Member && s.isLearner():
		return "becomes the cluster (a learner)"
	case s.Member == p.Chosen.Member:
		return "becomes the cluster"
	case s.Left != nil:
		return "it left when its host powered off"
	case s.isRemoved() || !has(p.Chosen.all(), s.Member):
		return "an old copy: it was removed before"
	case s.compareData(p.Chosen) == 0:
		return "as new"
	case s.LastIndex < p.Chosen.LastIndex:
		return fmt.Sprintf("%d entries behind", p.Chosen.LastIndex-s.LastIndex)
	}
	return "older"
}

// gone are the barred members without data.
func (p Plan) gone() []Member {
	g := given{survivors: p.Survivors}
	return without(p.Barred, func(m Member) bool { return g.isHere(m.ID) })
}

func (s Survivor) end() string { return fmt.Sprintf("term %d, entry %d", s.LastTerm, s.LastIndex) }

func (s Survivor) where() string {
	if s.at() == s.called() || !isPlain(s.Host) {
		return s.called()
	}
	return fmt.Sprintf("%s on %s", s.called(), s.at())
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// lost is what the choice gives up. A member with an older last term may have entries that
// the chosen one lacks. The leader of the later term had all committed ones, so these were
// never committed.
func (p Plan) lost() (lost []string) {
	var longer, left []string
	for _, s := range p.Survivors {
		switch {
		case p.Chosen.recoveredWithout(s):
			left = append(left, s.called())
		case s.LastTerm < p.Chosen.LastTerm && s.LastIndex > p.Chosen.Commit:
			longer = append(longer, s.called())
		}
	}
	if len(longer) > 0 {
		lost = append(lost, fmt.Sprintf("At most the last writes that %s took while it was cut off from the others. No client was told that they succeeded.", enumerated(longer)))
	}
	if len(left) > 0 {
		lost = append(lost, fmt.Sprintf("All that %s took apart from the recovered cluster, if anything: an earlier recovery left that data behind. If it served later, plan again with its files alone.", enumerated(left)))
	}
	if len(lost) == 0 {
		return []string{"Nothing of what these disks have."}
	}
	return lost
}

// recoveredWithout reports whether a recovery lies between other data and this one. Its term jumps
// by a thousand at least, to a million or more. Their logs then say nothing about each other.
func (s Survivor) recoveredWithout(other Survivor) bool {
	return s.LastTerm >= 1e6 && s.LastTerm-other.LastTerm >= 1e3 && !has(s.Members, other.Member)
}

// MayLoseWrites reports whether the lost members may have acknowledged writes that no survivor has.
func (p Plan) MayLoseWrites() bool { return p.lostQuorum() != nil }

func (p Plan) mayBeLost() []string {
	switch gone := p.lostQuorum(); {
	case gone != nil && p.Chosen.Left != nil:
		return []string{p.lostAfterDeparture(gone)}
	case gone != nil:
		return []string{fmt.Sprintf("Acknowledged writes after entry %d, if there were any: %s could acknowledge them without these disks. The data does not say how old that entry is.",
			p.Chosen.LastIndex, names(gone))}
	}
	return []string{"Nothing: each acknowledged write is on at least one of these disks."}
}

// lostQuorum returns the lost voters if they are a quorum. A write is acknowledged once a quorum
// has it. So if they are fewer, one of the survivors has each acknowledged write, and then the
// chosen one has it.
func (p Plan) lostQuorum() []Member {
	g := given{survivors: p.Survivors}
	for _, list := range p.Chosen.inForce() {
		gone := without(voters(list), g.canVote)
		if len(gone) >= quorum(list) {
			return gone
		}
	}
	return nil
}

// becomesReal are the entries that no survivor knows to be committed. With the recovery
// they are.
func (p Plan) becomesReal() []string {
	known := uint64(0)
	for _, s := range p.Survivors {
		known = max(known, s.Commit)
	}
	n := p.Chosen.LastIndex - min(known, p.Chosen.LastIndex)
	if n == 0 {
		return []string{"Nothing that was not acknowledged before."}
	}
	last := fmt.Sprintf("%d entries", n)
	if n == 1 {
		last = "entry"
	}
	return []string{fmt.Sprintf("The last %s in the log of %s, acknowledged or not: a client that got an error or a timeout may find that its write was done.", last, p.Chosen.called())}
}

func (p Plan) barred() []string {
	if len(p.Barred) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s. A host with their old data is refused as soon as it reaches the recovered cluster.", names(p.Barred))}
}

func (p Plan) notes() []string {
	notes := p.outdated()
	if p.Chosen.Left != nil { // its lists differ from the others because of that
		return append(notes, fmt.Sprintf("%s had left the cluster, and the recovery undoes that. The last voter is a quorum by itself: if its host boots again and does not reach the recovered cluster, there are two clusters. Destroy that host first.", p.Chosen.called()))
	}
	if differ := p.otherLists(); len(differ) > 0 {
		notes = append(notes, fmt.Sprintf("%s lists other members than %s: the members were being changed. The newest list counts, that of %s: %s.",
			enumerated(differ), p.Chosen.called(), p.Chosen.called(), names(p.Chosen.last())))
	}
	if p.Chosen.Next != nil {
		notes = append(notes, fmt.Sprintf("The log of %s ends with a change of the members that may not have been acknowledged: from %s to %s.",
			p.Chosen.called(), names(p.Chosen.Members), names(p.Chosen.Next)))
	}
	return notes
}

// outdated names the files that were taken before another host wrote its last data. The
// cluster may have run again meanwhile. The clocks of the hosts may differ, so a human decides.
func (p Plan) outdated() (notes []string) {
	for _, s := range p.Survivors {
		later := slices.IndexFunc(p.Survivors, func(other Survivor) bool { return other.Member != s.Member && other.Written.After(s.Taken) })
		if later >= 0 && !s.Taken.IsZero() {
			notes = append(notes, fmt.Sprintf("The file of %s is of %s, and %s was written later. If etcd ran on %s after that, its data may be the newest: run elastic-etcd recover collect there again, and make a new plan.",
				s.called(), moment(s.Taken), p.Survivors[later].called(), s.at()))
		}
	}
	return notes
}

// otherLists are the survivors whose last list has other members than the chosen one's.
func (p Plan) otherLists() []string {
	var differ []string
	for _, s := range p.Survivors {
		if len(s.last()) != len(p.Chosen.last()) || len(union(s.last(), p.Chosen.last())) != len(s.last()) {
			differ = append(differ, s.called())
		}
	}
	return differ
}

// steps are what a human does next on each host.
func (p Plan) steps(file string) []string {
	name := shellWord(path.Base(file))
	steps := []string{
		"On every host but " + p.Chosen.at() + ", keep etcd off: the old members can form the old cluster again." + p.stops(),
		fmt.Sprintf("Copy the plan to %s, if it is not there yet:\n  scp %s %s:", p.Chosen.at(), shellWord(file), cmp.Or(plainOr(p.Chosen.Host), "HOST")),
		fmt.Sprintf("On %s, run:\n  elastic-etcd recover apply %s --confirm %s", p.Chosen.at(), name, p.ID),
	}
	if p.Chosen.Group {
		return p.stepsInGroup(steps, name)
	}
	steps = append(steps, fmt.Sprintf("On each other host without --hosts or --discovery, set ELASTIC_ETCD_CLUSTER_SIZE=%d in its configuration.", len(p.Chosen.last())))
	steps = append(steps, p.rejoins()...)
	if gone := p.gone(); len(gone) > 0 {
		steps = append(steps, fmt.Sprintf("For each member without data (%s), boot a fresh host. It joins by itself.", names(gone)))
	}
	return append(steps, "When all have joined, check the result:\n  elastic-etcd recover verify "+name, p.enable())
}

// stepsInGroup completes the steps up to recover apply for an auto-scaling group. The check is not a step of
// its own, because missing hosts come only once the replacements are resumed.
func (p Plan) stepsInGroup(untilApply []string, name string) []string {
	return slices.Concat(
		[]string{"Suspend the group's replacements, if you have not yet: its health check would replace the hosts whose etcd is stopped, and their data would be lost."},
		untilApply, p.rejoins(),
		[]string{p.enable(), "Resume the group's replacements. New hosts join by themselves. When all have joined, check the result:\n  elastic-etcd recover verify " + name})
}

func (p Plan) enable() string {
	return fmt.Sprintf("On %s, let etcd start at boot again%s", p.Chosen.at(), cmp.Or(p.Chosen.systemctl(":\n  ", "enable"), "."))
}

func (p Plan) rejoins() (steps []string) {
	for _, s := range p.Survivors {
		if s.Member != p.Chosen.Member {
			steps = append(steps, s.rejoin())
		}
	}
	return steps
}

// rejoin says how a survivor that is left behind becomes a new member.
func (s Survivor) rejoin() string {
	if s.Left != nil {
		return fmt.Sprintf("Do nothing on %s: it has left, so it joins by itself while its unit runs.", s.at())
	}
	if start := s.systemctl(" && ", "enable --now"); start != "" {
		return fmt.Sprintf("When that is done, on %s, run:\n  elastic-etcd repair --yes%s", s.at(), start)
	}
	return fmt.Sprintf("When that is done, on %s, run this with the flags of that host, and then start its etcd:\n  elastic-etcd repair --yes", s.at())
}

// stops are the commands that stop etcd on the other survivors.
func (p Plan) stops() string {
	var b strings.Builder
	before := " "
	for _, s := range p.Survivors {
		if stop := s.systemctl(before+"On "+s.at()+":\n  ", "disable --now"); stop != "" && s.Member != p.Chosen.Member && s.Left == nil {
			b.WriteString(stop)
			before = "\n"
		}
	}
	return b.String()
}

// systemctl returns a command for the unit of this etcd after an introduction, or "" if the unit is
// not known. etcd.service may be another etcd on the same host.
func (s Survivor) systemctl(intro, verb string) string {
	if !isPlain(s.Unit) {
		return ""
	}
	return intro + "systemctl " + verb + " " + s.Unit
}

// shellWord quotes a path for a command that a human types.
func shellWord(path string) string {
	if isPlain(strings.ReplaceAll(path, "/", "")) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

func plainOr(s string) string {
	if isPlain(s) {
		return s
	}
	return ""
}
