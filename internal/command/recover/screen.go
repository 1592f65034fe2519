package recover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Draw implements screen.Drawer. It has only what bears on the answer, and ends with what must be done before a yes.
func (p preview) Draw(page *screen.Page) {
	page.Styled(screen.Bold, "The cluster "+p.outcome())
	page.Details(func() {
		page.Text(fmt.Sprintf("Its ID is %s. The copy of the data will be in member.before-recovery-TIME.", p.Cluster))
	})
	page.Text("etcd is stopped, and its data is copied first. A write that timed out may take effect. " +
		"These members are removed, and cannot return with their data:")
	for _, member := range slices.Sorted(slices.Values(p.removed())) {
		page.Labeled(screen.Plain, "  -", member)
	}

	loss := p.lossLines()
	if p.found.mayRevertUsers {
		loss = append(loss, "The lost writes may include changes of users and passwords.")
	}
	if p.isUnadopted {
		page.Text(firstaid.Effect)
	}
	page.Gap()
	page.Text(strings.Join(loss, " "))
	page.Gap()
	p.found.Draw(page)
	page.Gap()
	for _, text := range p.precautions() {
		page.Styled(screen.Caution, text)
	}
	page.Advice(p.keepOff())
}

// Draw shows the findings that bear on the decision.
func (f findings) Draw(p *screen.Page) {
	p.Text(f.PostgreSQL)
	for _, w := range f.Warnings {
		p.Warning(w)
	}
}

// recovered returns the result of a recovery from a sole survivor.
func (r *Recovery) recovered() output.Result {
	text := fmt.Sprintf("cluster %s is recovered, and accepts writes", r.plan.Cluster)
	return output.Drawn(text, func(p *screen.Page) {
		p.Styled(screen.Good, "The cluster is recovered, and accepts writes")
		p.Details(func() { p.Text(fmt.Sprintf("Its ID is %s.", r.plan.Cluster)) })
	})
}

// ShowNextSteps shows what is left to do after the recovery.
func (r *Recovery) ShowNextSteps() { logging.PrintPage(r.Log().Out, r.found.drawNextSteps) }

func (f findings) drawNextSteps(p *screen.Page) {
	p.Text(f.PostgreSQL)
	p.WhatToDo(slices.Concat([]advice.Advice{f.startDependents}, f.Steps, f.rejoin, f.checkAuth)...)
}

// rejoinSteps says how the cluster gets its other members back. bySetup means that its hosts come from setup.
// newHost is the step that sets up a new host, or nil if its command is not known.
func rejoinSteps(plan recovery.Plan, bySetup bool, newHost advice.Advice) []advice.Advice {
	const alone = "this host is the only member. "
	if plan.Chosen.Group {
		return advice.Texts(alone + format.Capitalize(plan.HowToRejoin()) + ".")
	}

	replace := advice.Text(alone + "Set up a new host for each lost one, in the same way as this host.")
	switch {
	case newHost != nil:
		replace = advice.Of("%s%s", alone, newHost)
	case bySetup:
		replace = advice.Text(alone + "Run setup on a new host for each lost one, " +
			"with this host in --hosts, and without --new.")
	}

	returns := advice.Of("if a lost host comes back, let it reach this one. If it refuses to start, run there: "+
		"%s", plan.RepairLine())
	if bySetup { // mutual TLS lets it trust the recovered cluster
		returns = advice.Text("if a lost host comes back, let it reach this one. " +
			"It then archives its old data by itself, and joins if a member is missing.")
	}
	return []advice.Advice{replace, returns.On(advice.ThoseHosts)}
}

// newHostStep lists only this host, so that a new one never asks a lost host that has come back.
func newHostStep(plan recovery.Plan, recovered joiner.Cluster, host render.HostSetup) advice.Advice {
	if host.SecretFile == "" || len(recovered.Members) != 1 {
		return nil
	}

	voters := filter.Drop(plan.Chosen.Members, func(m recovery.Member) bool { return m.Learner })
	size := cmp.Or(recovered.Size, max(host.Size, len(voters)))
	return advice.Of("For each lost one, copy %s to a new host as etcd.secret, and run there: %s",
		host.SecretFile, render.SetupLine(recovered, size))
}

// DrawPlan shows the result of recover plan.
func DrawPlan(e recovery.Explanation) screen.DrawFunc {
	table := screen.Table{Columns: []screen.Column{{Heading: "MEMBER"}, {Heading: "HOST"}, {Heading: "LAST LOG ENTRY", IsOptional: true}, {Heading: "ROLE"}}}
	for _, m := range e.Members {
		table.Rows = append(table.Rows, []screen.Cell{{Text: m.Name}, {Text: m.Host}, {Text: m.LastEntry}, {Text: m.Role}})
	}

	return func(p *screen.Page) {
		p.Styled(screen.Bold, e.Summary)
		p.Gap()
		p.Table(table)
		for _, section := range e.Sections {
			p.Section(section.Title, section.Items...)
		}

		p.Heading("What to do, in this order")
		for i, step := range e.Steps {
			p.Step(i+1, partsOf(step)...)
		}
	}
}

func partsOf(step recovery.Instructions) (parts []screen.Step) {
	for _, part := range step {
		parts = append(parts, part)
	}
	return parts
}

// DrawConsequences shows what the plan would do on this host, based on the latest observation.
func (r *Recovery) DrawConsequences(p *screen.Page) {
	effects := r.plan.Effects(r.seen)
	p.Heading(fmt.Sprintf("Plan %s %s", r.plan.ID, effects.Title))
	p.Numbered(advice.Texts(effects.Items...)...)
}
