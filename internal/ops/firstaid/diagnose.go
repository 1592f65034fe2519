package firstaid

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what a command has observed. Status is what package joiner concludes from the observation Seen.
type Facts struct {
	Policy       joiner.Policy
	Status       joiner.Status
	Seen         joiner.Observation
	Certificates []host.Certificate
	Now          time.Time
}

// Diagnosis says what is wrong with an unadopted host or its cluster, and what to do. It has no verdict if the usual
// advice is right. Its steps are then only the offer to adopt.
type Diagnosis struct{ advice.Form }

// HasTrouble reports whether there is a verdict.
func (d Diagnosis) HasTrouble() bool { return d.Verdict != "" }

// Text returns the verdict, the effect and the cause as one text, without a final period.
func (d Diagnosis) Text() string {
	parts := filter.Drop([]string{d.Verdict + ".", d.Effect, d.Cause}, func(part string) bool { return part == "" })
	return strings.TrimSuffix(strings.Join(parts, " "), ".")
}

// Hint returns the steps as one text.
func (d Diagnosis) Hint() advice.Advice {
	if len(d.Steps) == 1 {
		return d.Steps[0]
	}

	var hint advice.Advice
	for i, step := range d.Steps {
		separator := "; "
		if strings.HasSuffix(hint.String(), ".") {
			separator = " "
		}
		hint = advice.Join(separator, hint, advice.Of("(%d) %s", i+1, step))
	}
	return hint
}

// Explain gives the error of a command the steps of the diagnosis in place of its own. It keeps the exit status.
func (d Diagnosis) Explain(err error) error {
	failed, isClassified := errors.AsType[*exit.Error](err)
	if !d.HasTrouble() || !isClassified || failed.Err == nil {
		return err
	}
	explained := exit.With(failed.Code, failed.Err).WithHint(d.Hint()).WithForm(d.Form)
	explained.Details = []string{d.Text() + "."}
	return explained
}

// Diagnose returns the first trouble that it finds. It is a pure function. The commands in its steps already have the
// flags that they need on this host, such as --unit.
func (h *Host) Diagnose(f Facts) Diagnosis {
	e := examination{h, f}
	form := advice.Form{}
	// The order matters. Without a login or with an expired certificate, members look down that are not. And data of
	// another cluster looks healthy from inside.
	for _, check := range []func() *advice.Form{
		e.needsRoot, e.unfinishedRestore, e.hasLeft, e.expired, e.needsLogin, e.otherCluster, e.noQuorum, e.ownMember,
		e.differingData, e.noSpace, e.otherMembers, e.blockedStart,
	} {
		if found := check(); found != nil {
			form = *found
			break
		}
	}

	switch {
	case form.Verdict != "":
		form.Steps = append(form.Steps, OfferAfterwards)
	case f.Status.Quorum:
		form.Steps = []advice.Advice{offer}
	}

	form.Steps = slices.Insert(form.Steps, 0, h.install)
	form.Steps = filter.Drop(form.Steps, func(s advice.Advice) bool { return s == nil })
	form.Notes = []string{"This is about " + h.Unit + ", which elastic-etcd has not adopted."}
	if h.outside != "" {
		form.Notes = append(form.Notes, "Another etcd runs here, as "+h.outside+". To check it, omit --unit.")
	}
	return Diagnosis{h.Invocation.CompleteForm(form)}
}

var offer = advice.Of("to have lost members replaced and backups taken, adopt each host, " +
	"which restarts nothing: `elastic-etcd adopt`")

// OfferAfterwards is the last step of first aid.
var OfferAfterwards = advice.Of("once all is well, see how to adopt the cluster, for backups and safe starts: " +
	"`elastic-etcd adopt`")

// examination has one method for each kind of trouble, which returns nil if that is not the case.
type examination struct {
	*Host
	Facts
}

// members returns those that the cluster lists, or else those in this host's data.
func (e examination) members() []joiner.Member {
	if members := e.Status.Cluster.Members; len(members) > 0 {
		return rollout.ByName(members)
	}
	return rollout.ByName(e.Seen.Disk.Members)
}

// names calls a member without a name by its address.
func (e examination) names(members []joiner.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, format.Printable(cmp.Or(m.Name, hostOf(m))))
	}
	return format.List(names)
}
