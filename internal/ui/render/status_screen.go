package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusScreen is the status as a terminal shows it.
type StatusScreen struct {
	Status  joiner.Status
	Extras  StatusExtras
	Outage  *advice.Form // its verdict replaces that of the status; may be nil
	Defects bool         // describe each known defect
	Now     time.Time
}

// Draw shows the verdict, the members and the facts, and then whatever needs attention or is in progress.
func (ss StatusScreen) Draw(p *screen.Page) {
	s := ss.Status
	trouble := ss.trouble()
	ss.addBucketErrors(&trouble)
	ss.drawHead(p, trouble)

	p.Gap()
	p.Table(memberTable(s, ss.Extras.Faults.Expired))
	p.Gap()
	facts := backupFacts(ss.Extras.Backup, ss.Now)
	if b := ss.Extras.Backup; b.Error != "" && b.Newest.IsZero() && len(ss.Extras.Faults.BucketErrors) > 0 {
		facts[0].Value = "unknown, until the bucket can be read" // the head has the error
	}
	if len(ss.Extras.Faults.Expired) == 0 { // this host has not seen the dates of those certificates
		facts = append(facts, certificatesFact(s, ss.Now))
	}
	if s.Quorum && !ss.Defects {
		facts = append(facts, defectsFact(s))
	}
	p.Facts(facts...)

	ss.drawNotes(p)
	p.WhatToDo(trouble.steps...)
	drawStatusWarnings(p, s)
	drawRestarts(p, s)
	if ss.Defects {
		drawDefects(p, s)
	}

	drawRollout(p, ss.Extras.Rollout, s.Cluster)
	ss.Extras.drawRotation(p, s.Cluster)
	for _, e := range ss.Extras.Elections {
		drawElection(p, e)
	}
}

func (ss StatusScreen) drawHead(p *screen.Page, t trouble) {
	if ss.Outage != nil {
		p.Verdict(screen.Bad, *ss.Outage)
		return
	}

	// The causes stand below the verdict that they explain. If the trouble has verdicts of its own, they come first,
	// and the count of healthy voters follows the causes. Otherwise that count is the verdict.
	if len(t.verdicts) == 0 {
		drawVerdict(p, ss.Status)
	}
	for _, verdict := range t.verdicts {
		p.Styled(screen.Bad, verdict)
	}
	for _, cause := range t.causes {
		p.Text(cause)
	}
	if len(t.verdicts) > 0 {
		drawVerdict(p, ss.Status)
	}
	for _, e := range ss.Extras.Elections {
		p.Styled(screen.Bad, fmt.Sprintf("Patroni %s has no leader: see below", e.Cluster.Dir))
	}
	p.Styled(screen.Faint, clusterCaption(ss.Status))
}

func drawVerdict(p *screen.Page, s joiner.Status) {
	if isOutOfSpace(s) {
		p.Styled(screen.Bad, "The database is full: the cluster accepts only reads and deletions")
		p.Text("It has reached its quota, so etcd has raised the alarm NOSPACE.")
	}
	if !isOutOfSpace(s) || len(s.Alarms()) > 1 {
		p.Styled(screen.Bad, alarmText(s))
	}
	p.Styled(screen.Bad, divergenceText(s, onScreen))

	isDegraded := s.Healthy < s.Voters
	hasWrongData := s.Data == joiner.OwnCopy || len(s.Divergence.Differing) > 0
	hasBareQuorum := s.Healthy == quorumSize(s) && s.Cluster.ProgressUnknown == ""
	switch {
	case s.Tolerance < 0:
		p.Styled(screen.Bad, votersText(s))
	case isDegraded && hasBareQuorum: // the most common trouble, in words that fit on one line
		p.Styled(screen.Caution, fmt.Sprintf("%d of %d voters healthy: if another one fails, the quorum is lost", s.Healthy, s.Voters))
	case s.Voters < 3 && hasBareQuorum:
		voters := format.Count(s.Voters, "voter", "voters")
		p.Styled(screen.Caution, fmt.Sprintf("%d of %s healthy: it takes three to survive a failure", s.Healthy, voters))
	case isDegraded || s.Tolerance == 0 || hasWrongData || len(s.Alarms()) > 0:
		p.Styled(screen.Caution, votersText(s))
	default:
		p.Styled(screen.Good, votersText(s))
	}

	if isDegraded && s.Quorum && s.Tolerance >= 0 && len(s.Alarms()) == 0 {
		p.Text(StillServes)
	}
}

// StillServes is what a member that is down means for the clients, while the others have a quorum.
const StillServes = "The cluster still accepts reads and writes."

func clusterCaption(s joiner.Status) string {
	if !s.Quorum {
		return clusterLine(s)
	}

	version := clusterVersion(s.Cluster)
	if running := runningReleases(s.Cluster); len(running) == 1 {
		version = running[0]
	}
	if s.Cluster.Downgrading {
		version += downgradeEnabled
	}
	return fmt.Sprintf("cluster %s, etcd %s", s.Cluster.ID, version)
}

func backupFacts(b snapcatalog.Backup, now time.Time) []screen.Fact {
	facts := []screen.Fact{backupFact(b, now), windowFact(b, now)}
	for _, e := range b.Earlier {
		facts = append(facts, screen.Fact{Name: "Earlier", Value: earlierText(e, now)})
	}
	return append(facts, screen.Fact{Name: "Users", Value: RestoredUsersText(b.Users, now), Style: screen.Caution})
}

func backupFact(b snapcatalog.Backup, now time.Time) screen.Fact {
	fact := screen.Fact{Name: "Backup"}
	switch {
	case b.Kind == "":
	case b.Newest.IsZero():
		fact.Value = BackupText(b, now)
		fact.Style = screen.Caution
	case b.IsOverdue(now):
		fact.Value = "OVERDUE, " + BackupText(b, now)
		fact.Style = screen.Bad
	default:
		fact.Value = fmt.Sprintf("%s old, %s", RoughAge(now.Sub(b.Newest)), backupWhere(b))
		if b.Reported && b.Kind == snapcatalog.ToBucket {
			fact.Value += asReported
		}
	}

	return fact
}

// windowFact prints times as --at reads them.
func windowFact(b snapcatalog.Backup, now time.Time) screen.Fact {
	w := b.Window
	fact := screen.Fact{Name: "Restorable"}
	switch {
	case !w.Until.IsZero():
		fact.Value = period(w, now) + windowFlaws(b, now)
	case b.FrequentOff:
		fact.Advice = advice.Of("no restore window, %s", whyNoWindow(b))
		fact.Value = fact.Advice.String()
	case !w.From.IsZero():
		fact.Value = "since " + zonedTime(w.From, now) + asReported + windowFlaws(b, now)
	}
	return fact
}

// expiresSoon is the validity below which it matters whose certificate it is.
const expiresSoon = 30 * day

// certificatesFact names each certificate that expires soon, or else the validity of the one that expires first.
func certificatesFact(s joiner.Status, now time.Time) screen.Fact {
	var expiries []time.Time
	var urgent []string
	add := func(owner string, expiry time.Time) {
		if expiry.IsZero() {
			return
		}
		expiries = append(expiries, expiry)
		if expiry.Sub(now) < expiresSoon {
			urgent = append(urgent, Validity(expiry, now)+" on "+owner)
		}
	}

	if !s.CertificateEnds.Equal(s.Own().Details.CertificateEnds) {
		add("this host", s.CertificateEnds)
	}

	for _, m := range rollout.ByName(s.Cluster.Members) {
		add(onScreen.member(s.Cluster, m.ID), m.Details.CertificateEnds)
	}

	if len(expiries) == 0 {
		return screen.Fact{}
	}

	first := slices.MinFunc(expiries, time.Time.Compare)
	fact := screen.Fact{Name: "Certificates", Value: cmp.Or(strings.Join(urgent, ", "), Validity(first, now))}
	if !first.After(now) {
		fact.Style = screen.Bad
	}

	return fact
}

func defectsFact(s joiner.Status) screen.Fact {
	n := len(s.Exposures())
	if n == 0 {
		return screen.Fact{}
	}
	return screen.Fact{Name: "etcd defects", Value: fmt.Sprintf("%d known, see elastic-etcd status --defects", n)}
}

// drawNotes shows what is unusual about this host or the cluster.
func (ss StatusScreen) drawNotes(p *screen.Page) {
	s := ss.Status
	notes := []advice.Advice{authLines[s.Auth], advice.Text(upgradeLine(s)), lockLine(s.Cluster, onScreen), learnerLine(s, onScreen)}

	p.Gap()
	if s.Data != joiner.OwnMember && !ss.isDamaged() && !ss.lacksDisk() { // otherwise the table or the head says it
		p.Labeled(screen.Caution, "note:", dataLine(s))
	}

	if s.Cluster.SizeIgnored != "" {
		p.Warning(advice.Warning{Text: s.Cluster.SizeWarning()})
	} else {
		notes = append(notes, advice.Text(sizeLine(s)))
	}

	for _, note := range notes {
		p.LabeledAdvice(screen.Bold, "note:", note)
	}
}

func drawStatusWarnings(p *screen.Page, s joiner.Status) {
	// Without a quorum, the screen is for the steps that bring it back.
	if warning, outdated := etcdbin.OutdatedMember(s.Cluster); outdated && s.Quorum {
		p.Gap()
		p.Warning(warning)
	}

	if s.StaleHosts != nil {
		p.Gap()
		p.Warning(advice.Warning{Text: StaleHostsText(s), Hint: advice.Of("for a new host, use:")})
		p.Command(NewHostLine(s))
	}

	if s.Token != nil {
		p.Gap()
		p.Warning(advice.Warning{Text: s.Token.Text, Hint: s.Token.Advice()})
	}

	if warnings := s.PeerWarnings(); len(warnings) > 0 {
		p.Gap()
		p.Warning(advice.Warning{Text: strings.Join(warnings, "; "), Hint: joiner.OpenPorts()})
	}
}

func drawRestarts(p *screen.Page, s joiner.Status) {
	due := slices.DeleteFunc(rollout.ByName(s.Cluster.Members), func(m joiner.Member) bool { return len(s.Restarts[m.ID]) == 0 })
	if len(due) == 0 {
		return
	}

	p.Gap()
	for _, m := range due {
		p.Labeled(screen.Caution, onScreen.member(s.Cluster, m.ID), "needs a restart: "+strings.Join(s.Restarts[m.ID], "; "))
	}
	p.Hint(advice.Of("on each of these hosts (with a secret: on any one, with --all), run:"))
	p.Command(RestartCommand(s))
}

func drawDefects(p *screen.Page, s joiner.Status) {
	for _, e := range s.Exposures() {
		members := format.Join(rollout.ByName(e.Members), ", ", func(m joiner.Member) string { return onScreen.member(s.Cluster, m.ID) })
		p.Heading("etcd defect " + defectName(e))
		p.Indent(func() {
			p.Facts(
				screen.Fact{Name: "on", Value: members}, screen.Fact{Name: "during", Value: affectedOperations(e)},
				screen.Fact{Name: "effect", Value: e.Defect.Effect}, screen.Fact{Name: "to do", Value: e.Defect.Workaround},
			)
		})
	}

	p.Gap()
	p.Advice(defectsAdvice(s))
}
