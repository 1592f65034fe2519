package patroni

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Override is the flag that makes a command proceed despite the risk to Patroni.
const Override = "--ignore-patroni"

// maxListed is the maximum number of clusters that a message lists. Once those are dealt with, the next run lists
// more.
const maxListed = 20

func firstOf[T Cluster | Obstacle](all []T) []T { return all[:min(len(all), maxListed)] }

// Refusal explains why the change must wait and what to do, or returns nil if it can proceed. A refusal needs
// evidence: a cluster whose primary may be demoted, or a node on this host that the change would prevent from
// starting. The parameter resume lists the clusters that must be resumed after the change.
func (v Verdict) Refusal(resume []Cluster) error {
	again := advice.Of("run this command again, or take the risk with %s", Override)
	step := advice.Rerun("run this command again (to take the risk instead, add " + Override + ")")
	if refused := v.refusal(resume, again, step); refused != nil {
		return refused
	}
	return nil
}

// refusal implements Refusal. The parameters again and step both say what to do after the remedies: again is worded for
// the hint on one line, and step for the numbered list that a terminal shows (advice.Form).
func (v Verdict) refusal(resume []Cluster, again, step advice.Advice) *exit.Error {
	var harms []string
	var remedies []advice.Advice
	obstacles := firstOf(filter.Keep(v.Obstacles, Obstacle.justifiesRefusal))
	for _, o := range obstacles {
		harms, remedies = append(harms, o.Harm()), append(remedies, advice.Text(o.Remedy()))
	}

	if len(v.Exposed) > 0 {
		harms, remedies = append(harms, v.harm()), append(remedies, howToPause(v.Exposed))
	}

	if len(harms) == 0 {
		return nil
	}

	hint := advice.Of("%s; then %s", advice.Join("; ", remedies...), again)
	if len(v.Exposed) > 0 {
		hint = advice.Of("%s. Afterwards, %s", hint, v.Change.howToResume(resume))
	}

	form := v.refusalForm(obstacles, resume, step)
	return exit.Refused(errors.New(strings.Join(harms, "; "))).WithHint(hint).WithForm(form)
}

func (o Obstacle) justifiesRefusal() bool { return o.Certain && o.New }

// Warnings describes the findings that do not justify a refusal.
func (v Verdict) Warnings() []advice.Warning {
	warnings := v.OutageWarnings()
	for _, o := range firstOf(v.Obstacles) {
		if !o.justifiesRefusal() {
			warnings = append(warnings, advice.Warning{Text: o.Harm(), Hint: advice.Text(o.Remedy())})
		}
	}
	return warnings
}

// notices describes every finding, for a caller that does not refuse.
func (v Verdict) notices() []Notice {
	notices := v.outageNotices()
	for _, o := range firstOf(v.Obstacles) {
		notices = append(notices, Notice{Text: o.Harm(), Hint: advice.Text(o.Remedy())})
	}
	if len(v.Exposed) > 0 {
		hint := advice.Of("before a member restarts, %s. Afterwards, %s",
			howToPause(v.Exposed), v.Change.howToResume(v.Exposed))
		notices = append(notices, Notice{advice.Warning{Text: v.harm(), Hint: hint}, v.warningForm()})
	}
	return notices
}

func warningsOf(notices []Notice) (warnings []advice.Warning) {
	for _, n := range notices {
		warnings = append(warnings, n.Warning)
	}
	return warnings
}

// OutageWarnings describes what the outage of a small cluster may do to Patroni. A stopping etcd accepts no new
// connections, but waits for the open requests, such as Patroni's watch, for 5 seconds plus twice its election timeout.
// Only killing etcd, or destroying its sockets, would shorten that.
func (v Verdict) OutageWarnings() []advice.Warning { return warningsOf(v.outageNotices()) }

func (v Verdict) outageNotices() (notices []Notice) {
	harm := func(c Cluster) string {
		return fmt.Sprintf("it may demote its primary if etcd is down for longer than its retry_timeout of %s. With fewer than three voters, "+
			"each restart is an outage, and a stopping etcd may first wait 7 seconds or more for Patroni's open watch", c.Timeouts.Retry)
	}
	for _, g := range GroupBy(v.Interrupted, harm) {
		hint := advice.Of("to keep the primary, pause Patroni before the restart: %s; and after the last restart, "+
			"run: `%s`", howToPause(g.listed()), advice.Shell(strings.Join(Resume(g.listed()), "; ")))
		notices = append(notices, Notice{advice.Warning{Text: "Patroni in " + g.String(), Hint: hint}, outageForm(g)})
	}
	return notices
}

// Reminders explains how to resume the clusters that were paused for the change, if there are any.
func (v Verdict) Reminders() []Notice {
	if len(v.Paused) == 0 {
		return nil
	}
	when := "After the last restart of a member, "
	if v.Change.EnablesAuth {
		when = "Next, "
	}
	text := fmt.Sprintf("Patroni is paused, and does not fail over. %s%s", when, v.Change.howToResume(v.Paused))
	return []Notice{{advice.Warning{Text: text}, v.reminderForm()}}
}

// harm says what the change would do to the exposed clusters, on one line.
func (v Verdict) harm() string {
	var names []string
	for _, c := range firstOf(v.Exposed) {
		version, _ := c.Lacks(LoginFix)
		name := fmt.Sprintf("%q (Patroni %s", c.Dir, version)
		if c.Paused {
			name += fmt.Sprintf(", whose node %.80q has not noticed the pause yet", c.unpausedNodes()[0])
		}
		names = append(names, name+")")
	}

	if left := len(v.Exposed) - len(names); left > 0 {
		names = append(names, fmt.Sprintf("%d more", left))
	}

	if v.Change.EnablesAuth {
		return fmt.Sprintf("enabling authentication may demote the primary of %s: %s is not logged in "+
			"while authentication is disabled, and does not log in to renew its leader key", strings.Join(names, " and "), Old)
	}

	return fmt.Sprintf("a restart of etcd may demote and restart the primary of %s: "+
		"a member forgets all logins when it restarts, and %s does not log in again to renew its leader key",
		strings.Join(names, " and "), Old)
}

// Harm says why Patroni would not start.
func (o Obstacle) Harm() string {
	setting := "no use_proxies"
	etcd := "etcd 3.4.42, 3.5.28, 3.6.9 or later with authentication enabled"
	if o.Login {
		setting = "a username and a password"
		etcd = "etcd 3.6 or later with authentication disabled"
	}

	condition := "if it has"
	if o.Certain {
		condition = "because it has"
	}

	version, _ := o.Cluster.Lacks(LoginFix)
	return fmt.Sprintf("Patroni %s of %q will fail at its next start %s %s in its etcd3 section: "+
		"with that configuration, %s does not start on %s", version, o.Cluster.Dir, condition, setting, Old, etcd)
}

// Remedy says how to remove the obstacle. Patroni need not be restarted, because these settings matter only at its
// next start.
func (o Obstacle) Remedy() string {
	edit := "add use_proxies: true to"
	if o.Login {
		edit = "remove username and password from"
	}
	return fmt.Sprintf("on each of its nodes, %s the etcd3 section of %s, or %s",
		edit, format.Printable(cmp.Or(o.Cluster.Local.File, "its configuration")), o.Cluster.HowToUpgrade())
}

// HowToUpgrade returns the advice to upgrade to the nearest release of Patroni that has LoginFix.
func (c Cluster) HowToUpgrade() string {
	version, _ := c.Lacks(LoginFix)
	fixed, _ := LoginFix.For(version)
	return fmt.Sprintf("upgrade Patroni to %s or to the latest release", fixed)
}

// Pause returns the commands that make the exposed clusters safe.
func Pause(exposed []Cluster) []string {
	paused := func(c Cluster) bool { return c.Paused } // patronictl refuses to pause a paused cluster
	return patronictl("pause --wait", filter.Drop(exposed, paused))
}

// Resume returns the commands that end the pause.
func Resume(clusters []Cluster) []string { return patronictl("resume --wait", clusters) }

func howToPause(exposed []Cluster) advice.Advice {
	if commands := Pause(exposed); len(commands) > 0 {
		return advice.Of("%s%s", onNode(exposed), advice.Line(strings.Join(commands, "; ")).On(advice.ThoseHosts))
	}
	return advice.Of("wait until every node of Patroni has noticed the pause")
}

// howToResume returns the steps to take after the change. Patroni must be restarted, because it otherwise keeps an
// auth token that only some members know, and demotes its primary when it next switches to another member.
func (ch Change) howToResume(clusters []Cluster) advice.Advice {
	first := "let Patroni log in again"
	if ch.EnablesAuth {
		first = "make sure that Patroni's etcd3 section has its username, its password and use_proxies: true, and let it log in"
	}
	const forAnyUnit = "systemctl restart " + anyUnit +
		" (Patroni's unit there: in Debian's layout, that is systemctl restart patroni@VERSION-CLUSTER)"
	return advice.Of("%s. While it is paused, that leaves PostgreSQL running, "+
		"provided that its unit has KillMode=process. On each of its nodes, run: %s; and once %s shows the leader, "+
		"run: `%s`",
		first, strings.Join(restartCommands(clusters, forAnyUnit), "; "),
		strings.Join(patronictl("list", clusters), " and "), advice.Shell(strings.Join(Resume(clusters), "; ")))
}

// restartCommands returns the commands that restart the nodes. It uses the unit names from this host if they are known.
func restartCommands(clusters []Cluster, forAnyUnit string) (commands []string) {
	for _, c := range firstOf(clusters) {
		command := forAnyUnit
		if len(c.Local.Units) > 0 {
			command = "systemctl restart"
			for _, unit := range c.Local.Units {
				command += " " + shellWord(unit)
			}
		}
		if !slices.Contains(commands, command) {
			commands = append(commands, command)
		}
	}

	return commands
}

// The placeholders for the configuration file and the unit of a cluster that has none on this host.
const (
	anyFile = "FILE"
	anyUnit = "UNIT"
)

// onNode returns the text that precedes patronictl commands in a message.
func onNode(clusters []Cluster) string {
	if slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Local.File == "" }) {
		return "on a node of Patroni, with its configuration as " + anyFile + ", run: "
	}
	return "on a node of Patroni, run: "
}

func patronictl(verb string, clusters []Cluster) (commands []string) {
	for _, c := range firstOf(clusters) {
		words := []string{"patronictl -c", shellWord(cmp.Or(c.Local.File, anyFile)), verb}
		if c.Group != "" {
			words = append(words, "--group", shellWord(c.Group))
		}
		if strings.HasPrefix(c.Scope, "-") {
			words = append(words, "--")
		}
		commands = append(commands, strings.Join(append(words, shellWord(c.Scope)), " "))
	}
	return commands
}

func shellWord(text string) string { return format.Printable(format.ShellWord(text)) }

// Group is a set of clusters to which the same message applies.
type Group struct {
	Text     string
	Clusters []Cluster
}

// An etcd may serve hundreds of clusters, and a report must stay readable.
const (
	maxGroups   = 5
	maxPerGroup = 5
)

// GroupBy groups the clusters by their text, and returns at most maxGroups groups. It omits clusters whose text is
// empty.
func GroupBy(clusters []Cluster, text func(Cluster) string) (groups []Group) {
	for _, c := range clusters {
		message := text(c)
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Text == message })
		switch {
		case i >= 0:
			groups[i].Clusters = append(groups[i].Clusters, c)
		case message != "" && len(groups) < maxGroups:
			groups = append(groups, Group{message, []Cluster{c}})
		}
	}
	return groups
}

func (g Group) listed() []Cluster { return g.Clusters[:min(len(g.Clusters), maxPerGroup)] }

// String returns the names of the first few clusters, followed by the text.
func (g Group) String() string {
	var dirs []string
	for _, c := range g.listed() {
		dirs = append(dirs, fmt.Sprintf("%.100s", c.Dir))
	}
	names := strings.Join(dirs, ", ")
	if left := len(g.Clusters) - len(dirs); left > 0 {
		names += fmt.Sprintf(" and %d more", left)
	}
	return names + ": " + g.Text
}

// HowToSet returns the advice to change dynamic settings, such as ttl=30, in the clusters that String lists. It
// uses --quiet because patronictl otherwise needs a pager.
func (g Group) HowToSet(settings ...string) advice.Advice {
	return g.HowToRun("edit-config --force --quiet --set " + strings.Join(settings, " --set "))
}

// HowToRun returns the advice to run a patronictl command for the clusters that String lists.
func (g Group) HowToRun(verb string) advice.Advice {
	return advice.Of("%s%s",
		onNode(g.listed()), advice.Line(strings.Join(patronictl(verb, g.listed()), "; ")).On(advice.ThoseHosts))
}
