package risk

import (
	"bytes"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Findings are the risks of a cluster, in the order in which their steps work.
type Findings []Risk

// Find is the diagnosis of status, doctor and the metrics. It returns separate clusters, an unfinished command of this host,
// and then the other risks, the most urgent first. Among equally urgent ones, the troubles come first.
func Find(f Facts) Findings {
	var all Findings
	for _, rule := range rules {
		all = append(all, rule(f)...)
	}

	all = all.merged()
	slices.SortStableFunc(all, func(a, b Risk) int { return a.rank() - b.rank() })
	all.markSymptoms()
	all.markStoppedBackups(f)
	all.warnOfUnsharedWrites(f)
	return f.onThisHost(all)
}

func (r Risk) rank() int {
	rank := 2 * slices.Index([]Urgency{Now, Soon, Advice}, r.Urgency)
	switch {
	case r.Code == SeparateClusters:
		return -3
	case r.Code == Unfinished && r.Urgency == Now:
		return -2
	case r.IsTrouble():
		return rank - 1
	}
	return rank
}

// merged makes one finding of those that differ only in their member.
func (all Findings) merged() (merged Findings) {
	for _, r := range all {
		i := slices.IndexFunc(merged, func(first Risk) bool {
			hasOtherMembers := len(first.Members) > 0 && len(r.Members) > 0 && !first.concerns(r.Members)
			isAlike := first.Code == r.Code && first.Urgency == r.Urgency && first.Verdict == r.Verdict
			return hasOtherMembers && isAlike && first.Remedy.String() == r.Remedy.String()
		})
		if i < 0 {
			merged = append(merged, r)
			continue
		}

		merged[i].Members = slices.Concat(merged[i].Members, r.Members)
		merged[i].Text += "; " + r.Text
		merged[i].Harms = merged[i].Harms || r.Harms
	}
	return merged
}

// concerns reports whether the risk is about all of these members. One that names none is about the whole cluster.
func (r Risk) concerns(members []incident.Member) bool {
	isOther := func(m incident.Member) bool { return !slices.Contains(r.Members, m) }
	return len(r.Members) == 0 || (len(members) > 0 && !slices.ContainsFunc(members, isOther))
}

func (all Findings) markSymptoms() {
	for _, cause := range all {
		for i, r := range all {
			if r.CausedBy == "" && slices.Contains(cause.Hides, r.Code) && cause.concerns(r.Members) {
				all[i].CausedBy = cause.Code
			}
		}
	}
}

// Shown returns the findings that are no symptom of another. JSON and the metrics have the symptoms too, because an
// alert may wait for their code.
func (all Findings) Shown() Findings {
	return filter.Keep(all, func(r Risk) bool { return r.CausedBy == "" })
}

// Troubles returns the findings with which a report begins.
func (all Findings) Troubles() Findings { return filter.Keep(all.Shown(), Risk.IsTrouble) }

// codesOfStatus are shown by status although they are not urgent, because they qualify what it says about the
// members, their clients, the backups or a new host.
var codesOfStatus = []Code{
	MemberDown, Unreachable, PeersUnreachable, OutdatedEtcd, StaleHosts, TokenLost, TokenOutdated, TokenUnreachable,
	RestartDue, KeptLogins, SettingsDiffer, Unfinished, PatroniNoLeader,
	SelfRepaired, SpaceFreed, CompactedEarly, StoppedByRestore,
}

// codesOfBackups are shown by status too, unless they are only advice.
var codesOfBackups = []Code{
	BackupUnreadable, BackupSettingLost, FrequentStopped, UploadFails, WindowShrunk, WindowHasGaps, PlainSnapshots,
	SecretsDiffer,
}

// Urgent returns the findings that status shows.
func (all Findings) Urgent() Findings {
	return filter.Keep(all.Shown(), func(r Risk) bool {
		isAboutBackups := r.Urgency != Advice && slices.Contains(codesOfBackups, r.Code)
		return r.Urgency == Now || r.Harms || r.IsTrouble() || isAboutBackups || slices.Contains(codesOfStatus, r.Code)
	})
}

// Harm reports whether clients are not served, or their data is not protected, although there may be a quorum.
func (all Findings) Harm() bool {
	return slices.ContainsFunc(all, func(r Risk) bool { return r.Harms })
}

// Has reports whether a finding has this code.
func (all Findings) Has(code Code) bool {
	return slices.ContainsFunc(all, func(r Risk) bool { return r.Code == code })
}

// Forms returns the troubles as a page shows them.
func (all Findings) Forms() (forms []advice.Form) {
	for _, r := range all.Troubles() {
		forms = append(forms, advice.Form{
			Verdict: r.Verdict + " (" + string(r.Code) + ")", Effect: r.Effect, Message: r.Cause, Steps: r.Remedy,
			Details: r.Details(),
		})
	}
	return forms
}

// Details returns what Brief and the remedy leave out.
func (r Risk) Details() []advice.Advice {
	if r.Text == r.Brief() {
		return r.Further
	}
	return append([]advice.Advice{advice.Text(r.Text)}, r.Further...)
}

// Brief returns the text without its details.
func (r Risk) Brief() string {
	if !r.IsTrouble() {
		return r.Text
	}
	parts := filter.Drop([]string{r.Verdict + ".", r.Effect, r.Cause.String()}, func(s string) bool { return s == "" })
	return strings.TrimSuffix(strings.Join(parts, " "), ".")
}

// FindingJSON is an element of the key risks, which docs/reference/json.md describes.
type FindingJSON struct {
	Code     Code          `json:"code"`
	Urgency  Urgency       `json:"urgency"`
	Members  []string      `json:"members"`
	Text     string        `json:"text"`
	Verdict  string        `json:"verdict,omitempty"`
	Effect   string        `json:"effect,omitempty"`
	Cause    string        `json:"cause,omitempty"`
	CausedBy Code          `json:"caused_by,omitempty"`
	Remedy   string        `json:"remedy"`
	Steps    []advice.Step `json:"steps"`
}

// JSON returns no findings as an empty list.
func (all Findings) JSON() []FindingJSON {
	list := []FindingJSON{}
	for _, r := range all {
		members := []string{}
		for _, m := range r.Members {
			members = append(members, m.String())
		}
		list = append(list, FindingJSON{r.Code, r.Urgency, members, r.Text, r.Verdict, r.Effect, r.Cause.String(), r.CausedBy,
			r.Advice().String(), r.Advice().Steps()})
	}
	return list
}

// MarshalJSON is for package render, which cannot import this one.
func (all Findings) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	err := format.WriteJSON(&b, all.JSON()) // json.Marshal would escape the && of a command
	return b.Bytes(), err
}
