package startcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/unitfile"
)

// CheckRoute returns the problems that these settings get if each etcd of the route in turn takes the place
// of the present one. A setting that an etcd would silently ignore is one of them: a caution if that changes
// nothing. A Program without a Path is judged by the tables alone.
func (e Etcd) CheckRoute(ctx context.Context, present Program, route ...Program) (problems []Problem) {
	before := e.run(ctx, present)
	for _, next := range route {
		after := e.run(ctx, next)
		found := after.lostSince(before)
		for _, p := range after.problems {
			if !slices.Contains(before.problems, p) {
				p.Text = fmt.Sprintf("with etcd %s, %s", next.Version, p.Text)
				found = append(found, p)
			}
		}
		for _, p := range found { // the first word on a setting is the most exact one
			if !slices.ContainsFunc(problems, func(earlier Problem) bool { return earlier.Flag == p.Flag }) {
				problems = append(problems, p)
			}
		}
	}
	return problems
}

// ignores reports whether this etcd has no such setting, by its own word or by the tables.
func (c *check) ignores(flag string) bool {
	return (slices.Contains(c.unknown, flag) && flag != catchUpKey) || (c.version.Major == 3 && knownToLack(c.version.Minor, flag))
}

// lostSince returns a problem for each setting that the present etcd obeys, and this one does not.
func (c *check) lostSince(present *check) []Problem {
	lost := &check{Etcd: c.Etcd, version: c.version}
	lost.settings = c.written
	for _, flag := range slices.Sorted(maps.Keys(lost.settings)) {
		s := lost.settings[flag]
		r, isRetired := retired(flag)
		inTables := isRetired || knownToLack(c.version.Minor, flag)
		wasObeyed := !present.ignores(flag) && (inTables || present.asked)
		switch {
		case replaced.MatchString(flag), s.From == etcdconf.Derived:
		case !c.ignores(flag):
			lost.besideSuccessor(r)
		case s.From == etcdconf.Flag:
			lost.report(flag, Problem{Text: fmt.Sprintf("is not a flag of etcd %s, which would end on it: %s", c.version, lost.remedy(r, flag, present))})
		case !wasObeyed:
		case (isRetired && r.isIdle(s.Text)) || lost.hasSuccessor(r):
			lost.report(flag, Problem{Text: fmt.Sprintf("will be ignored by etcd %s, which changes nothing: remove it afterwards", c.version), Caution: true})
		default:
			lost.report(flag, Problem{Text: fmt.Sprintf("would be ignored by etcd %s: %s", c.version, lost.remedy(r, flag, present))})
		}
	}
	return lost.problems
}

// hasSuccessor reports whether the successor of a setting is set as well.
func (c *check) hasSuccessor(r Retired) bool {
	return (r.Gate != "" && strings.Contains(c.text("feature-gates"), r.Gate)) || (r.Successor != "" && c.given(r.Successor))
}

// besideSuccessor reports the one etcd that has both names of a setting, because it takes only one of them.
func (c *check) besideSuccessor(r Retired) {
	if r.Since == 6 && c.version.Minor == 6 && r.Flag != catchUpKey && c.given(r.Flag) && c.hasSuccessor(r) {
		c.report(r.Flag, Problem{Text: "is set together with its successor, and etcd 3.6 ends on that: remove one"})
	}
}

// remedy says what to write in place of a setting, and when.
func (c *check) remedy(r Retired, flag string, present *check) string {
	switch {
	case flag == "enable-v2" && !r.isIdle(c.text(flag)):
		return "move the clients of the API v2 to v3, such as a Patroni with the section etcd, and remove it (docs/restart.md)"
	case r.Flag == "" && c.version.Minor < present.version.Minor:
		return "remove it" + c.predecessors(flag)
	case r.Successor == "" && r.Gate == "", r.isIdle(c.text(flag)):
		return "remove it"
	}
	successor := c.successor(r)
	switch {
	case present.version.Minor >= r.Since:
		return "replace it by " + successor
	case r.Since == r.Gone && c.settings[flag].From == etcdconf.Flag:
		return fmt.Sprintf("replace it by the variables %s=%s and %s=%[2]s, of which each etcd reads its own", unitfile.Variable(flag), c.text(flag), unitfile.Variable(r.Successor))
	case r.Since == r.Gone:
		return "set " + successor + " beside it"
	}
	return fmt.Sprintf("upgrade to 3.%d first, which has both, then replace it by %s, and go on to %s", r.Since, successor, c.version)
}

// successor returns the new setting in the form in which the old one is written.
func (c *check) successor(r Retired) string {
	flag, value := r.Successor, cmp.Or(r.Value, c.text(r.Flag))
	if r.Gate != "" {
		flag, value = "feature-gates", fmt.Sprintf("%s=%t", r.Gate, r.Idle != "true")
		if others := c.text(flag); others != "" {
			value = others + "," + value
		}
	}
	switch {
	case c.fromFile && flag == "peer-skip-client-san-verification":
		return "skip-client-san-verification: " + value + " below peer-transport-security"
	case c.fromFile && flag == "log-outputs":
		return flag + ": [" + value + "]"
	case c.fromFile:
		return flag + ": " + value
	case c.settings[r.Flag].From == etcdconf.Flag:
		return "--" + flag + "=" + value
	}
	return unitfile.Variable(flag) + "=" + value
}

// predecessors completes the advice for a downgrade.
func (c *check) predecessors(flag string) string {
	var names []string
	for _, r := range RetiredSettings() {
		gated := flag == "feature-gates" && r.Gate != "" && strings.Contains(c.text(flag), r.Gate+"=")
		if gated || (r.Successor == flag && r.Flag != catchUpKey) {
			names = append(names, r.Flag)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ", and set " + strings.Join(names, " and ") + " in its place"
}

// Stops reports whether the problem is certain, and more than a caution.
func (p Problem) Stops() bool { return !p.Caution && !p.Doubt }

// String returns the problem with the place of its setting.
func (p Problem) String() string {
	if p.Place == "" {
		return p.Text
	}
	return p.Place + ": " + p.Text
}
