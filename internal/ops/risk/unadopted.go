package risk

// Nothing decides the start of an unadopted etcd, so the usual steps are unsafe there: a start on an empty data directory
// can bootstrap a second cluster. Package firstaid has the safe ones.

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

var codesOfFirstAid = map[firstaid.Kind]Code{
	firstaid.NoAccess: NoAccess, firstaid.Unfinished: Unfinished, firstaid.Expired: CertificateEnds,
	firstaid.OtherCluster: SeparateClusters, firstaid.NoQuorum: NoQuorum, firstaid.MemberDown: MemberDown,
	firstaid.DataDiffers: HashesDiffer, firstaid.NoSpace: Alarm, firstaid.BlockedStart: CannotStart,
}

// firstAid returns nil on a configured host, and if the usual steps are safe.
func (f Facts) firstAid() (all []Risk) {
	if f.Unadopted == nil {
		return nil
	}

	seen := firstaid.Facts{Policy: f.Policy, Status: f.Status, Seen: f.Seen, Certificates: f.Certificates, Now: f.Now}
	for _, t := range f.Unadopted.Troubles(seen) {
		r := troubleOf(codesOfFirstAid[t.Kind], Now, t.Form)
		r.Members = incidentMembers(t.Members)
		r.Harms = slices.Contains([]Code{Alarm, CertificateEnds, SeparateClusters}, r.Code)
		all = append(all, r)
	}
	return all
}

// hasFirstAid reports whether firstAid has the steps for this code, so that the usual rule must stay silent.
func (f Facts) hasFirstAid(code Code) bool { return Findings(f.firstAid()).Has(code) }

// onThisHost gives the steps what they need on an unadopted host: the program, its flags, and finally the adoption.
func (f Facts) onThisHost(all Findings) Findings {
	h := f.Unadopted
	if h == nil {
		return all
	}

	isShownTrouble := func(r Risk) bool { return r.IsTrouble() && r.CausedBy == "" }
	first, last := slices.IndexFunc(all, isShownTrouble), -1
	for i, r := range all {
		if isShownTrouble(r) {
			last = i
		}
		if r.Code == TimerOff || r.Code == SnapshotOld { // this host has no such timers yet
			all[i].Remedy = Remedy{advice.Of("Adopt each host: `elastic-etcd adopt`")}
		}
	}

	if first >= 0 {
		all[first].Remedy = remedyOf(slices.Concat(Remedy{h.Install}, all[first].Remedy)...)
		all[last].Remedy = remedyOf(slices.Concat(all[last].Remedy, Remedy{firstaid.OfferAfterwards})...)
		all = slices.Insert(all, first+1, Risk{
			Code: FirstAid, Urgency: Now, Text: all[first].Brief(), Remedy: all[first].Remedy, CausedBy: all[first].Code,
		})
	}

	for i, r := range all {
		all[i].Remedy, all[i].Further = h.Invocation.CompleteAll(r.Remedy), h.Invocation.CompleteAll(r.Further)
	}
	return all
}
