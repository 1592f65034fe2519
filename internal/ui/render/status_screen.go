package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusPage is the page of status.
type StatusPage struct {
	// Status has no members if none answers.
	Status joiner.Status
	Extras StatusExtras
	// Troubles lead the page, and Warnings follow it. Those have only a verdict and steps.
	Troubles, Warnings []advice.Form
	Expired            []joiner.ID // the members whose certificate has expired
	Defects            bool        // describe each known defect
	IsUnadopted        bool        // such a host has no backups of ours
	Now                time.Time
}

// Draw shows the verdicts, the members and the facts, and then whatever needs attention or is in progress.
func (sp StatusPage) Draw(p *screen.Page) {
	s := sp.Status
	for _, trouble := range sp.Troubles {
		p.Verdict(screen.Bad, trouble)
	}

	if s.Voters > 0 {
		sp.drawMembers(p)
	}

	p.Gap()
	sp.drawFacts(p)
	if s.Voters > 0 {
		sp.drawNotes(p)
	}

	p.StepsOf(sp.Troubles...)
	for _, w := range sp.Warnings {
		p.Gap()
		p.Labeled(screen.Caution, "warning:", w.Verdict)
		p.Remedy(w.Steps...)
	}

	if sp.Defects {
		drawDefects(p, s)
	}

	drawRollout(p, sp.Extras.Rollout, s.Cluster)
	sp.Extras.drawRotation(p, s.Cluster)
	for _, e := range sp.Extras.Elections {
		drawElection(p, e)
	}
}

func (sp StatusPage) drawMembers(p *screen.Page) {
	s := sp.Status
	for _, e := range sp.Extras.Elections {
		p.Styled(screen.Bad, fmt.Sprintf("Patroni %s has no leader: see below", e.Cluster.Dir))
	}

	if s.Quorum || len(sp.Troubles) == 0 { // otherwise the trouble says it
		style, tally := votersVerdict(s)
		if !slices.ContainsFunc(sp.Troubles, func(t advice.Form) bool { return strings.HasPrefix(t.Verdict, tally) }) {
			p.Styled(style, tally)
		}
		p.Styled(screen.Faint, clusterCaption(s))
	} else {
		p.Details(func() { p.Text(clusterCaption(s)) })
	}

	p.Gap()
	p.Table(memberTable(s, sp.Expired, sp.Now))
}

func (sp StatusPage) drawFacts(p *screen.Page) {
	s := sp.Status
	var facts []screen.Fact
	if !sp.IsUnadopted {
		facts = backupFacts(sp.Extras.Backup, sp.Now)
		p.Details(func() { facts = append(facts, screen.Fact{Name: "Backup error", Value: sp.Extras.Backup.Error}) })
	}
	if len(sp.Expired) == 0 { // this host has not seen the dates of those certificates
		facts = append(facts, certificatesFact(s, sp.Now))
	}
	if s.Quorum && !sp.Defects {
		facts = append(facts, defectsFact(s))
	}

	p.Details(func() {
		if c := s.Cluster; s.Quorum && c.Leader != 0 {
			facts = append(facts, screen.Fact{Name: "Leader", Value: fmt.Sprintf("%s, term %d", c.Leader, c.Term)})
		}
	})
	p.Facts(facts...)
}

// votersVerdict says how many failures the cluster tolerates.
func votersVerdict(s joiner.Status) (screen.Style, string) {
	isDegraded := s.Healthy < s.Voters
	hasWrongData := s.Data == joiner.OwnCopy || len(s.Divergence.Differing) > 0
	hasBareQuorum := s.Healthy == quorumSize(s) && s.Cluster.ProgressUnknown == ""
	switch {
	case s.Tolerance < 0:
		return screen.Bad, votersText(s)
	case isDegraded && hasBareQuorum: // the most common trouble, in words that fit on one line
		return screen.Caution, fmt.Sprintf("%d of %d voters healthy: if another one fails, the quorum is lost", s.Healthy, s.Voters)
	case s.Voters < 3 && hasBareQuorum:
		voters := format.Count(s.Voters, "voter", "voters")
		return screen.Caution, fmt.Sprintf("%d of %s healthy: it takes three to survive a failure", s.Healthy, voters)
	case isDegraded || s.Tolerance == 0 || hasWrongData || len(s.Alarms()) > 0:
		return screen.Caution, votersText(s)
	default:
		return screen.Good, votersText(s)
	}
}

func clusterCaption(s joiner.Status) string {
	if !s.Quorum {
		return fmt.Sprintf("cluster %s, according to %s alone", s.Cluster.ID, s.Cluster.From)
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
	case b.Newest.IsZero() && b.Error != "" && b.Kind == snapcatalog.ToBucket:
		fact.Value, fact.Style = "unknown, because "+BackupPlace(b.Kind, b.Place)+" cannot be read", screen.Caution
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
		add(MemberName(s.Cluster, m.ID), m.Details.CertificateEnds)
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
func (sp StatusPage) drawNotes(p *screen.Page) {
	s := sp.Status
	notes := []advice.Advice{authLines[s.Auth], advice.Text(upgradeLine(s)), lockLine(s.Cluster), learnerLine(s)}

	p.Gap()
	drawData := func() { p.Labeled(screen.Caution, "note:", dataLine(s)) }
	isTrouble := len(sp.Troubles) > 0 && (sp.IsUnadopted || s.Data == joiner.OwnDamaged || s.Unmounted != nil)
	if s.Data == joiner.OwnMember || isTrouble { // the table or the head says it
		p.Details(drawData)
	} else {
		drawData()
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

func drawDefects(p *screen.Page, s joiner.Status) {
	for _, e := range s.Exposures() {
		members := format.Join(rollout.ByName(e.Members), ", ", func(m joiner.Member) string { return MemberName(s.Cluster, m.ID) })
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
