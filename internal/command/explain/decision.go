package explain

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Decision is a recorded decision, together with what this version of elastic-etcd decides given the same facts. It is
// the output of -o json. RunReplay fills in Replay and the fields after it.
type Decision struct {
	File string `json:"file"`
	decisionlog.Record
	Replay ReplayResult  `json:"replay"`
	Now    []joiner.Plan `json:"now,omitempty"` // what this version decides
	// Otherwise lists the alternatives: each is a change of a single fact that would have led to a different decision.
	Otherwise []joiner.Alternative `json:"otherwise,omitempty"`

	replayedBy string // the version of elastic-etcd that replayed the decision
}

// ReplayResult says how the replayed decision compares with the recorded one.
type ReplayResult string

// The results of a replay. Only ReplaySame confirms the recorded decision.
const (
	ReplaySame    ReplayResult = "same"
	replayDiffers ReplayResult = "differs"
	replayToken   ReplayResult = "needs-token" // the record has only a prefix of the discovery token
	replayNone    ReplayResult = "none"        // the record is of a failed step, not of a decision
)

// RunReplay replays the decision: it applies the rules of this version to the recorded facts. The record has only a
// prefix of the discovery token, so the caller passes the full token if it is known. The token is truncated again in
// the result.
func (d *Decision) RunReplay(token, version string) {
	d.replayedBy = version
	recorded := d.Decision().WithToken(token)
	d.Now = []joiner.Plan{recorded.Replay()}
	if d.Rules == "" {
		d.Now = joiner.Predict(recorded.Policy, recorded.Observation)
	}

	d.Replay = compare(d.Plans, d.Now, recorded.LacksToken())
	if d.Replay == ReplaySame {
		d.Otherwise = recorded.Alternatives()
	}

	for i := range d.Otherwise {
		d.Otherwise[i].Plan = d.withoutToken(d.Otherwise[i].Plan)
	}

	for _, plans := range [][]joiner.Plan{d.Now, d.Plans} {
		for i := range plans {
			plans[i] = d.withoutToken(plans[i])
		}
	}

	// Discreet redacts the discovery token, with which anyone could register.
	d.Observation = d.Decision().Discreet().Observation
}

func (d *Decision) withoutToken(plan joiner.Plan) joiner.Plan {
	recorded := d.Decision()
	recorded.Plan = plan
	return recorded.Discreet().Plan
}

func compare(then, now []joiner.Plan, tokenMissing bool) ReplayResult {
	switch {
	case then[0].Reason == joiner.StepFailed:
		return replayNone
	case slices.EqualFunc(then, now, joiner.Plan.SameAs):
		return ReplaySame
	case tokenMissing:
		return replayToken
	}
	return replayDiffers
}

// timeText formats the time in this host's time zone, as the journal does.
func (d Decision) timeText() string {
	if d.Time.IsZero() {
		return "plan"
	}
	return d.Time.Local().Format("2006-01-02 15:04:05 MST")
}

// summary summarizes what the host decided, and whether the step failed.
func (d Decision) summary() string {
	if d.Result != nil && d.Result.Error != "" {
		return d.actionText() + ": failed"
	}
	return d.actionText()
}

// outcomes say what a host has achieved when a run is done. The other reasons have several outcomes.
var outcomes = map[joiner.Reason]string{
	joiner.PromoteDone: "runs as a voter",
	joiner.LeaveDone:   "is no longer a member",
	joiner.LeaveLast:   "stays, as the last voter",
	joiner.RepairDone:  "has no old data left",
	joiner.RestoreDone: "has restored a snapshot",
}

func (d Decision) actionText() string {
	plan := d.Plans[0]
	host := "host " + d.Policy.Name + " "
	if d.Rules == "" {
		return host + "would " + steps(d.Plans)
	}

	var member, id string
	if m := plan.Member; m != nil {
		member, id = m.Name, " ("+m.ID.String()+")"
	}

	switch plan.Step {
	case joiner.StepRemove:
		return host + "removes member " + member + id
	case joiner.StepAdd:
		if plan.Learner {
			return host + "joins as a learner"
		}
		return host + "joins as a voter"
	case joiner.StepPromote:
		return host + "promotes learner " + member + id
	case joiner.StepUpdate:
		return host + "updates the peer URLs of member " + member + id
	case joiner.StepMoveLeader:
		return host + "transfers the leadership to member " + member + id
	case joiner.StepDefragment:
		return host + "defragments member " + member + id
	case joiner.StepArchive:
		return host + "archives its data"
	case joiner.StepEmit:
		return host + "starts etcd"
	case joiner.StepDone:
		if outcome := outcomes[plan.Reason]; outcome != "" {
			return host + outcome
		}
		return "host " + d.Policy.Name + ": " + plan.Text
	case joiner.StepRefuse:
		return fmt.Sprintf("%sexits with status %d", host, plan.Exit)
	case joiner.StepWait, joiner.StepWatch:
		return fmt.Sprintf("%sstops waiting and exits with status %d", host, plan.Exit)
	}

	return host + string(plan.Step)
}

func steps(plans []joiner.Plan) string {
	var names []string
	for _, p := range plans {
		names = append(names, string(p.Step))
	}
	return strings.Join(names, ", ")
}

// section is one part of the evidence, with its heading.
type section struct {
	Heading string
	Lines   []string
}

// evidence returns the facts behind a decision, and what would have changed it.
func (d Decision) evidence() []section {
	plan := d.Plans[0]
	var outcome, then, cluster, otherwise []string
	if d.Rules != "" && plan.Step.Lasting() {
		outcome = []string{d.outcome()}
	}

	for _, next := range d.Plans[1:] {
		then = append(then, fmt.Sprintf("%s (%s): %s", next.Step, next.Reason, next.Text))
	}

	if c, found := d.Decision().Cluster(); found {
		cluster = render.MemberLines(c)
		if c.ProgressUnknown != "" {
			cluster = append(cluster, "the leader's progress is not known: "+c.ProgressUnknown)
		}
	}

	for _, other := range d.Otherwise {
		otherwise = append(otherwise, fmt.Sprintf("%s: %s (%s)", other.If, other.Plan.Step, other.Plan.Reason))
	}

	parts := []section{
		{"result", outcome},
		{"then", then},
		{"according to", d.witnesses()},
		{"cluster", cluster},
		{"would differ if", otherwise},
		{"replay", []string{d.replayText()}},
	}
	return slices.DeleteFunc(parts, func(p section) bool { return len(p.Lines) == 0 })
}

// witnesses names the members whose answers the decision rests on. Without their cluster, it has only IDs and URLs.
func (d Decision) witnesses() (names []string) {
	c, found := d.Decision().Cluster()
	for _, w := range d.Plans[0].Witnesses {
		name := w.String()
		if found && w.Member != 0 {
			name = render.MemberName(c, w.Member)
		}
		names = append(names, name)
	}

	if found && len(names) > 0 {
		slices.Sort(names)
		return []string{strings.Join(names, ", ")}
	}
	return names
}

// details returns the IDs and the addresses that evidence leaves out.
func (d Decision) details() []section {
	c, found := d.Decision().Cluster()
	if !found {
		return nil
	}

	details := []section{{"cluster ID", []string{render.ClusterText(c)}}, {"member IDs", render.MemberDetails(c)}}
	if witnesses := d.Plans[0].Witnesses; len(witnesses) > 0 {
		details = append(details, section{"witnesses", []string{witnesses.String()}})
	}
	return details
}

// outcome says whether the step succeeded.
func (d Decision) outcome() string {
	switch {
	case d.Result == nil:
		return "not known: elastic-etcd exited before the step finished"
	case d.Result.Error != "":
		return "failed: " + d.Result.Error
	}
	return "done after " + d.Result.Time.Sub(d.Time).Round(time.Millisecond).String()
}

// replayText says what this version decides given the same facts.
func (d Decision) replayText() string {
	switch d.Replay {
	case ReplaySame:
		return "this version decides the same"
	case replayNone:
		return "not possible, because this is the record of a failed step and not of a decision"
	case replayToken:
		return "not possible without the discovery token: pass --discovery=URL"
	}
	last := d.Now[len(d.Now)-1]
	return fmt.Sprintf("DIFFERENT: this version (%s) would %s (%s): %s", d.replayedBy, last.Step, last.Reason, last.Text)
}

// Report is the output of explain: the decisions that a query has found.
type Report struct {
	Query     Query
	Decisions []Decision
}

// WriteJSON prints the decisions that match the query. It omits the other decisions of the same runs.
func (r Report) WriteJSON(w io.Writer) error {
	list := struct {
		Decisions []Decision `json:"decisions"`
	}{slices.DeleteFunc(r.Decisions, func(d Decision) bool { return !r.Query.matches(d) })}
	if list.Decisions == nil {
		list.Decisions = []Decision{}
	}
	return format.WriteJSON(w, list)
}
