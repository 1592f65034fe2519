package doctor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// diagnose returns the zero value on a configured host.
func (c Command) diagnose(h *host.Host, f Facts, o joiner.Observation) firstaid.Diagnosis {
	if c.Unadopted == nil {
		return firstaid.Diagnosis{}
	}
	return c.Unadopted.Diagnose(firstaid.Facts{
		Policy: h.Settings().Policy, Status: f.Present.Status, Seen: o, Now: f.Now,
		Certificates: host.ReadCertificates(h.Settings(), ""),
	})
}

// readJournal stands in for the history, which an unadopted host lacks.
func (c Command) readJournal(ctx context.Context) []incident.Line {
	if c.Unadopted == nil {
		return nil
	}
	return healthlog.ReadJournal(ctx, c.Unadopted.Unit, incident.Period{From: c.Since, To: cmp.Or(c.Until, time.Now())})
}

// supersededRisks have remedies that are wrong on an unadopted host, where a start of etcd is not checked.
var supersededRisks = []risk.Code{risk.NoQuorum, risk.MemberDown, risk.Unreachable, risk.PeersUnreachable, risk.Alarm}

// withFirstAid adapts a report to an unadopted host.
func (r Report) withFirstAid(d firstaid.Diagnosis, commands advice.Invocation) Report {
	r.firstAid = &d
	r.Risks, r.shownRisks = slices.Clone(r.Risks), nil
	for i, found := range r.Risks {
		r.Risks[i].Remedy = commands.CompleteAll(found.Remedy)
		if found.Code == risk.TimerOff { // this host has no such timer yet
			r.Risks[i].Remedy = risk.Remedy{commands.Complete(advice.Of("Adopt each host: `elastic-etcd adopt`"))}
		}
		if d.HasTrouble() && slices.Contains(supersededRisks, found.Code) {
			r.Risks[i].Remedy = advice.Texts("Take the steps for the first risk.")
		}
	}

	if d.HasTrouble() {
		first := risk.Risk{Code: risk.FirstAid, Urgency: risk.Now, Text: d.Text()}
		for _, step := range d.Steps {
			first.Remedy = append(first.Remedy, step.Capitalized())
		}
		r.Risks = slices.Insert(r.Risks, 0, first)
	}

	if r.History.Last.IsZero() {
		r.History.Gaps, r.History.Remedy = slices.Concat(r.History.Gaps, d.Notes), nil
		if !d.HasTrouble() {
			r.History.Remedy = d.Hint().Capitalized()
		}
	}
	return r
}
