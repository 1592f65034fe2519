package setup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// routineActions are part of any setup, so they are details, except in a dry run.
var routineActions = []Action{
	CreateUser, CreateDir, CreateUnit, UsePackages, AllowPackages, InstallSecret, Write, AllowBootstrap, InstallUnit,
	Enable, Start,
}

// Draw shows the changes that an operator might not expect, and the warnings.
func (r Report) Draw(p *screen.Page) {
	p.Styled(screen.Bold, r.headline())
	for _, c := range r.Changes {
		if r.DryRun || r.isUnitOnly || !slices.Contains(routineActions, c.Action) {
			r.drawChange(p, c)
		} else {
			p.Details(func() { r.drawChange(p, c) })
		}
	}

	p.Text(r.metrics)
	for _, warning := range r.Warnings {
		p.LabeledAdvice(screen.Caution, "warning:", warning)
	}

	if r.DryRun || len(r.Changes) == 0 {
		p.Text("Nothing was changed.")
	}

	if r.Stopped && !r.DryRun {
		p.Gap()
		p.Text(r.stoppedText())
		p.Command(r.restoreCommand())
	}
}

func (r Report) headline() string {
	text := "This host is set up"
	if r.DryRun {
		text = "This host would be set up"
	}

	switch {
	case r.isUnitOnly:
		return ""
	case r.Member == nil:
		return text + "."
	}
	return fmt.Sprintf("%s as %s, at %s.", text, format.ShellWord(*r.Member), strings.Join(r.PeerURLs, ", "))
}

func (r Report) drawChange(p *screen.Page, c Change) {
	switch {
	case c.Action != ScheduleSnapshots || !r.isFrequent:
		p.Text(r.describe(c))
	case r.DryRun:
		p.Text("Would save frequent and daily snapshots in " + c.What + ".")
	default:
		p.Text("Frequent and daily snapshots go to " + c.What + ", readable only by root.")
	}

	switch c.Action {
	case ScheduleSnapshots:
		p.Text(r.uploads)
	case Write:
		p.Indent(func() { p.Verbatim(r.Text) })
	}
}

// starting is the last output of a setup that does not wait for etcd.
type starting struct {
	unit    string
	isSpare bool
}

func (s starting) Draw(p *screen.Page) {
	p.Gap()
	if s.isSpare {
		p.Text("As a spare, this host joins once the cluster has room. To see its state, run:")
	} else {
		p.Text("To see whether etcd has started, run:")
	}
	p.Command("systemctl status " + format.ShellWord(s.unit))
}

// serving is the last output of a setup that has waited for etcd.
type serving struct {
	whyUnreachable advice.Advice
	join           join
	isNewCluster   bool
	canAddClients  bool
}

func (s serving) Draw(p *screen.Page) {
	p.Text(s.join.replacedText())
	if s.whyUnreachable != nil {
		p.LabeledAdvice(screen.Caution, "etcd serves, but", s.whyUnreachable)
		p.WhatToDo(s.join.updateClients())
		return
	}

	p.Styled(screen.Good, "etcd serves clients.")
	if !s.isNewCluster || s.join.wasAdded { // a replacement is often set up with the original line, which has --new
		p.WhatToDo(s.join.updateClients(), advice.Of("to see the cluster, run: `elastic-etcd status`"))
		return
	}

	steps := render.FirstSteps()
	if s.canAddClients {
		steps = append(steps, screen.Step{
			Text:    "Give each application a login, for example Patroni:",
			Command: "elastic-etcd client add patroni --out /etc/patroni/etcd",
		})
	}

	p.Heading("Next steps, on any one host")
	p.Steps(steps...)
}
