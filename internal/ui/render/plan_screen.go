package render

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Plan is the output of the command plan.
type Plan struct{ decisionlog.Report }

// Draw shows the outcome and the steps, and then the observation from which they follow.
func (pl Plan) Draw(p *screen.Page) {
	last := pl.Plans[len(pl.Plans)-1]
	p.Styled(startVerdict(last))

	var steps []screen.Step
	for _, plan := range pl.Plans {
		text, _ := plan.Summary()
		steps = append(steps, screen.Step{Text: fmt.Sprintf("%s (%s)", text, plan.Reason)})
	}

	if len(steps) == 1 {
		p.Text(steps[0].Text)
	} else {
		p.Steps(steps...)
	}

	p.Hint(last.Advice())

	p.Gap()
	for _, warning := range pl.Warnings {
		p.Warning(advice.Warning{Text: warning})
	}

	p.Gap()
	p.Facts(pl.observedFacts()...)

	p.Details(func() {
		if facts := pl.exactFacts(); len(facts) > 0 {
			p.Heading("Details")
			p.Facts(facts...)
		}
		Steps{Plans: pl.Plans}.Draw(p)
	})
}

func startVerdict(last joiner.Plan) (screen.Style, string) {
	switch {
	case last.Reason == joiner.ResumeRunning:
		return screen.Good, "Nothing to do"
	case last.Exit == joiner.ExitDone:
		return screen.Good, "etcd would start"
	case last.Exit == joiner.ExitNotNow:
		return screen.Caution, fmt.Sprintf("etcd would not start yet (exit status %d)", last.Exit)
	}
	return screen.Bad, fmt.Sprintf("etcd would not start (exit status %d)", last.Exit)
}

func (pl Plan) observedFacts() []screen.Fact {
	o := pl.Observation
	facts := []screen.Fact{
		{Name: "This host", Value: fmt.Sprintf("%s at %s, etcd %s", hostName(pl.Policy.Name), strings.Join(pl.Policy.PeerURLs, " "), o.EtcdVersion)},
		{Name: "Data", Value: dataDirText(pl.Report)},
	}

	var sources []string
	if o.Discovery.Kind != "" {
		sources = append(sources, discoveryText(o.Discovery))
	}

	for _, h := range o.Hints {
		sources = append(sources, hintText(h))
	}

	facts = append(facts, screen.FactsOf("Discovery", advice.Texts(sources...))...)

	for _, c := range o.Clusters {
		facts = append(facts, clusterFacts(c)...)
	}

	if len(o.Clusters) == 0 {
		facts = append(facts, screen.Fact{Name: "Cluster", Value: "none with a quorum at " + format.Count(o.Contacts, "address", "addresses")})
	}

	var failures []string
	for _, f := range o.Failures {
		failures = append(failures, f.URL+": "+f.Summary())
	}

	return append(facts, screen.FactsOf("No answer", advice.Texts(failures...))...)
}

// exactFacts has the IDs, the addresses and the whole errors that observedFacts leaves out.
func (pl Plan) exactFacts() (facts []screen.Fact) {
	o := pl.Observation
	if d := o.Disk; d.State == joiner.DiskData {
		owner := fmt.Sprintf("member %s in cluster %s", d.MemberID, d.ClusterID)
		facts = append(facts, screen.Fact{Name: "Data", Value: owner})
	}

	for _, c := range o.Clusters {
		facts = append(facts, screen.Fact{Name: "Cluster", Value: ClusterText(c)})
		facts = append(facts, screen.FactsOf("Members", advice.Texts(MemberDetails(c)...))...)
	}

	var failures []string
	for _, f := range o.Failures {
		if f.Error != f.Summary() {
			failures = append(failures, f.URL+": "+f.Error)
		}
	}
	return append(facts, screen.FactsOf("Errors", advice.Texts(failures...))...)
}

func clusterFacts(c joiner.Cluster) []screen.Fact {
	facts := []screen.Fact{{Name: "Cluster", Value: fmt.Sprintf("%s, etcd %s", c.ID, clusterVersion(c))}}
	if c.ProgressUnknown != "" {
		facts = append(facts, screen.Fact{Value: "the leader's progress is not known: " + c.ProgressUnknown})
	}

	return append(facts, screen.FactsOf("Members", advice.Texts(MemberLines(c)...))...)
}

// MemberLines describes each member. Only one that is not healthy gets the evidence.
func MemberLines(c joiner.Cluster) (lines []string) {
	for _, m := range rollout.ByName(c.Members) {
		health := HealthText(c, withoutGoErrors(m))
		if m.Health.Reached != "" && m.Health.Following {
			health = role(c, m) + ", ok"
		}
		lines = append(lines, MemberName(c, m.ID)+": "+health)
	}
	return lines
}

// MemberDetails is like MemberLines, with the ID, the peer URLs and the evidence of every member.
func MemberDetails(c joiner.Cluster) (lines []string) {
	for _, m := range rollout.ByName(c.Members) {
		member := fmt.Sprintf("%s (%s) %s", m.ID, hostName(m.Name), strings.Join(m.PeerURLs, " "))
		lines = append(lines, strings.TrimSpace(member)+": "+HealthText(c, m))
	}
	return lines
}

// upgradeVerdict draws the result of upgrade-check. The reason for a negative one follows in the log.
func upgradeVerdict(plan joiner.Plan) screen.DrawFunc {
	return func(p *screen.Page) {
		if plan.Exit != joiner.ExitDone {
			p.Styled(screen.Bad, "This host cannot switch its etcd now")
			return
		}

		if plan.Reason == joiner.UpgradeReady {
			p.Styled(screen.Good, "This host can switch its etcd now")
		}
		p.Text(plan.Text)
		p.Gap()
		p.Hint(plan.Advice())
	}
}
