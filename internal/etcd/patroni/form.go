package patroni

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Notice is a warning with the form that a terminal shows in its place, if it has one.
type Notice struct {
	advice.Warning
	Form *advice.Form
}

// exposedForm says why the exposed clusters must be paused. The parameter change is the step to take during the pause.
func (v Verdict) exposedForm(resume []Cluster, change advice.Advice) advice.Form {
	var names []string
	for _, c := range firstOf(v.Exposed) {
		version, _ := c.Lacks(LoginFix)
		names = append(names, fmt.Sprintf("%s (Patroni %s)", c.Dir, version))
	}

	event, fault := "a restart of etcd", "does not log in again after a member has restarted"
	if v.Change.EnablesAuth {
		event, fault = "enabling authentication", "does not log in once etcd requires it"
	}

	return advice.Form{
		Verdict: "Pause Patroni first: " + event + " may demote its primary",
		Cause:   fmt.Sprintf("%s %s, so it loses its leader key.", format.Capitalize(subject(names)), fault),
		Steps:   slices.Concat([]advice.Advice{pauseStep(v.Exposed), change}, v.Change.resumeSteps(resume)),
	}
}

func subject(clusters []string) string {
	if len(clusters) == 1 {
		return "the cluster " + clusters[0]
	}
	return "each of the clusters " + strings.Join(clusters, " and ")
}

// refusalForm is the form of Verdict.refusal.
func (v Verdict) refusalForm(obstacles []Obstacle, resume []Cluster, again advice.Advice) advice.Form {
	form := advice.Form{Verdict: "Patroni would fail at its next start", Steps: []advice.Advice{again}}
	if len(v.Exposed) > 0 {
		form = v.exposedForm(resume, again)
	}

	var remedies []advice.Advice
	for _, o := range obstacles {
		form.Cause = strings.TrimSpace(form.Cause + " " + o.Harm() + ".")
		remedies = append(remedies, advice.Text(o.Remedy()+"."))
	}
	form.Steps = slices.Concat(remedies, form.Steps)
	return form
}

// switchoverSteps precede the pause if the host may be about to reboot, and runs PostgreSQL too.
func (v Verdict) switchoverSteps() []advice.Advice {
	local := filter.Keep(v.Exposed, func(c Cluster) bool { return c.Local.File != "" })
	if len(local) == 0 {
		return nil
	}
	return []advice.Advice{advice.Of("only before you reboot the host of the primary, move it to another node: %s",
		commandLines(patronictl("switchover", local)))}
}

// warningForm is exposedForm for a command that goes ahead.
func (v Verdict) warningForm() *advice.Form {
	form := v.exposedForm(v.Exposed, advice.Text("restart the member, and wait until it is back."))
	form.Verdict = "Warning: unless you pause Patroni, a restart of etcd may demote its primary"
	form.Steps = slices.Concat(v.switchoverSteps(), form.Steps)
	return &form
}

// stopRefusal is Refusal for somebody who stops the member without our help.
func (v Verdict) stopRefusal() error {
	refused := v.refusal(v.NeedPause(), advice.Text("run this command again"),
		advice.Rerun("run this command again, and wait until the member is back"))
	if refused == nil {
		return nil
	}
	refused.Form.Steps = slices.Concat(v.switchoverSteps(), refused.Form.Steps)
	return refused
}

func outageForm(g Group) *advice.Form {
	return &advice.Form{
		Verdict: "Patroni may demote its primary while etcd is down",
		Cause:   "Patroni in " + g.String() + ".",
		Steps: []advice.Advice{
			pauseStep(g.listed()),
			advice.Of("after the last restart, resume it: %s", commandLines(Resume(g.listed()))),
		},
	}
}

func (v Verdict) reminderForm() *advice.Form {
	when := "After the last restart of a member:"
	if v.Change.EnablesAuth {
		when = "Next:"
	}
	return &advice.Form{
		Verdict: "Patroni is paused, and does not fail over until you resume it",
		Effect:  strings.TrimSpace(fileNote(v.Paused) + " " + when),
		Steps:   v.Change.resumeSteps(v.Paused),
	}
}

// fileNote explains the placeholder in the commands for the clusters, if they have it.
func fileNote(clusters []Cluster) string {
	if slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Local.File == "" }) {
		return anyFile + " is Patroni's configuration."
	}
	return ""
}

func pauseStep(exposed []Cluster) advice.Advice {
	commands := Pause(exposed)
	if len(commands) == 0 {
		return advice.Text("wait until every node of Patroni has noticed the pause.")
	}
	return advice.Of("%s%s", onNode(exposed), commandLines(commands))
}

// resumeSteps is howToResume as a list.
func (ch Change) resumeSteps(clusters []Cluster) (steps []advice.Advice) {
	if ch.EnablesAuth {
		steps = advice.Texts("make sure that Patroni's etcd3 section has its username, its password and use_proxies: true.")
	}

	unitNote := ""
	restarts := restartCommands(clusters, "systemctl restart "+anyUnit)
	if slices.ContainsFunc(clusters, func(c Cluster) bool { return len(c.Local.Units) == 0 }) {
		unitNote = " (on Debian, " + anyUnit + " is patroni@VERSION-CLUSTER)"
	}

	return append(steps,
		advice.Of("on each node, restart Patroni, so that it logs in. PostgreSQL keeps running if the unit has "+
			"KillMode=process%s: %s", unitNote, commandLines(restarts)),
		advice.Of("wait until this shows the leader: %s", commandLines(patronictl("list", clusters))),
		advice.Of("resume Patroni: %s", commandLines(Resume(clusters))),
	)
}

// commandLines gives each command for Patroni's nodes a line of its own.
func commandLines(commands []string) advice.Advice {
	return advice.Join("; ", advice.Lines{}.Then(commands...)...).On(advice.ThoseHosts)
}
