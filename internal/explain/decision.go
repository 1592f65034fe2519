package explain

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/decisionlog"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// Decision is a decision of the history, and what this version decides on the same
// facts.
type Decision struct {
	File string `json:"file"`
	decisionlog.Record
	Replay replayed      `json:"replay"`
	Now    []joiner.Plan `json:"now,omitempty"`
	// Otherwise lists the single facts that would have changed the decision.
	Otherwise []joiner.Alternative `json:"otherwise,omitempty"`

	judgedBy string // the version of elastic-etcd that decided again
}

// replayed says how a second decision on the same facts compares with the first.
type replayed string

const (
	ReplaySame    replayed = "same"
	replayDiffers replayed = "differs"
	replayToken   replayed = "needs-token" // the history has only the beginning of the token
	replayNone    replayed = "none"        // an attempt failed, which no rule decides
)

// Reconsider decides again on the same facts. Afterwards the discovery token is shortened.
func (e *Decision) Reconsider(token, version string) {
	e.judgedBy = version
	d := e.Decision().WithToken(token)
	e.Now = []joiner.Plan{d.Replay()}
	if e.Rules == "" {
		e.Now = joiner.Foresee(d.Policy, d.Observation)
	}
	e.Replay = compare(e.Plans, e.Now, d.LacksToken())
	if e.Replay == ReplaySame {
		e.Otherwise = d.Alternatives()
	}
	for i := range e.Otherwise {
		e.Otherwise[i].Plan = e.withoutToken(e.Otherwise[i].Plan)
	}
	for _, plans := range [][]joiner.Plan{e.Now, e.Plans} {
		for i := range plans {
			plans[i] = e.withoutToken(plans[i])
		}
	}
	e.Observation = e.Decision().Discreet().Observation
}

func (e *Decision) withoutToken(plan joiner.Plan) joiner.Plan {
	d := e.Decision()
	d.Plan = plan
	return d.Discreet().Plan
}

func compare(then, now []joiner.Plan, tokenMissing bool) replayed {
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

// when returns the time in the zone of this host, as the journal shows it.
func (e Decision) when() string {
	if e.Time.IsZero() {
		return "plan"
	}
	return e.Time.Local().Format("2006-01-02 15:04:05 MST")
}

// what says in a few words what the host decided, and whether it failed.
func (e Decision) what() string {
	if e.Result != nil && e.Result.Error != "" {
		return e.decided() + ": failed"
	}
	return e.decided()
}

func (e Decision) decided() string {
	plan, host := e.Plans[0], "host "+e.Policy.Name+" "
	if e.Rules == "" {
		return host + "would " + steps(e.Plans)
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
		return host + "passes the leadership to member " + member + id
	case joiner.StepArchive:
		return host + "archives its data"
	case joiner.StepEmit:
		return host + "starts etcd"
	case joiner.StepDone:
		return host + "is done"
	case joiner.StepRefuse:
		return fmt.Sprintf("%sends with exit code %d", host, plan.Exit)
	case joiner.StepWait, joiner.StepWatch:
		return fmt.Sprintf("%sstops waiting with exit code %d", host, plan.Exit)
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

// part is a heading with its lines.
type part struct {
	Heading string
	Lines   []string
}

// evidence returns what a decision rests on, and what would have changed it.
func (e Decision) evidence() []part {
	plan := e.Plans[0]
	var ended, then, word, cluster, otherwise []string
	if e.Rules != "" && plan.Step.Lasting() {
		ended = []string{e.ended()}
	}
	for _, next := range e.Plans[1:] {
		then = append(then, fmt.Sprintf("%s (%s): %s", next.Step, next.Reason, next.Text))
	}
	for _, witness := range plan.Word {
		word = append(word, witness.String())
	}
	if c, found := e.Decision().Cluster(); found {
		cluster = append(cluster, render.ClusterText(c))
		for _, m := range c.Members {
			cluster = append(cluster, fmt.Sprintf("%s %q: %s", m.ID, m.Name, render.HealthText(c, m)))
		}
	}
	for _, other := range e.Otherwise {
		otherwise = append(otherwise, fmt.Sprintf("%s: %s (%s)", other.If, other.Plan.Step, other.Plan.Reason))
	}
	parts := []part{{"result", ended}, {"then", then}, {"according to", word}, {"cluster", cluster}, {"would differ if", otherwise}, {"replay", []string{e.replayText()}}}
	return slices.DeleteFunc(parts, func(p part) bool { return len(p.Lines) == 0 })
}

// ended says how the step ended.
func (e Decision) ended() string {
	switch {
	case e.Result == nil:
		return "not known: the run ended first"
	case e.Result.Error != "":
		return "failed: " + e.Result.Error
	}
	return "done after " + e.Result.Time.Sub(e.Time).Round(time.Millisecond).String()
}

// replayText says what this version decides on the same facts.
func (e Decision) replayText() string {
	switch e.Replay {
	case ReplaySame:
		return "this version decides the same"
	case replayNone:
		return "not possible: an attempt failed, and no rule decides that"
	case replayToken:
		return "not possible without the discovery token: give -discovery=URL"
	}
	last := e.Now[len(e.Now)-1]
	return fmt.Sprintf("DIFFERENT: this version (%s) would %s (%s): %s", e.judgedBy, last.Step, last.Reason, last.Text)
}

func WriteJSON(w io.Writer, q Query, found []Decision) error {
	list := struct {
		Decisions []Decision `json:"decisions"`
	}{slices.DeleteFunc(found, func(e Decision) bool { return !q.about(e) })}
	if list.Decisions == nil {
		list.Decisions = []Decision{}
	}
	return format.WriteJSON(w, list)
}
