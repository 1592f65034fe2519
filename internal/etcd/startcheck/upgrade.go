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

// CheckRoute returns the problems that these settings would cause during an upgrade or downgrade, in which the
// present etcd is replaced by each program of route in turn. A setting that a version would silently ignore is a
// problem too, but only an advisory one if ignoring it changes nothing. A Program without a Path is not run, so the
// settings that it lacks are known only from the tables of removed and added flags in retired.go.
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
		for _, p := range found { // the first problem with a setting is the most specific
			if !slices.ContainsFunc(problems, func(earlier Problem) bool { return earlier.Flag == p.Flag }) {
				problems = append(problems, p)
			}
		}
	}
	return problems
}

// ignores reports whether this etcd lacks a setting, according to the binary itself or to the tables in retired.go.
func (c *check) ignores(flag string) bool {
	unknownToBinary := slices.Contains(c.unknownFlags, flag) && flag != catchUpKey
	missingInTables := c.version.Major == 3 && knownToLack(c.version.Minor, flag)
	return unknownToBinary || missingInTables
}

// lostSince returns a problem for each setting that the present etcd supports and this etcd does not.
func (c *check) lostSince(present *check) []Problem {
	lost := &check{Etcd: c.Etcd, version: c.version}
	lost.settings = c.allSettings
	for _, flag := range slices.Sorted(maps.Keys(lost.settings)) {
		s := lost.settings[flag]
		r, isRetired := findRetired(flag)
		inTables := isRetired || knownToLack(c.version.Minor, flag)
		supportIsKnown := inTables || present.parsedByEtcd
		wasSupported := supportIsKnown && !present.ignores(flag)
		hasNoEffect := isRetired && r.hasNoEffect(s.Text)
		switch {
		case replacedFlags.MatchString(flag), s.From == etcdconf.Derived:
		case !c.ignores(flag):
			lost.conflictWithSuccessor(r)
		case s.From == etcdconf.Flag:
			lost.report(flag, Problem{Text: fmt.Sprintf("is not a flag of etcd %s, which would fail to start because of it: %s",
				c.version, lost.remedy(r, flag, present))})
		case !wasSupported:
		case hasNoEffect || lost.hasSuccessor(r):
			lost.report(flag, Problem{Text: fmt.Sprintf("will be ignored by etcd %s, which changes nothing: remove it afterwards", c.version), Advisory: true})
		default:
			lost.report(flag, Problem{Text: fmt.Sprintf("would be ignored by etcd %s: %s", c.version, lost.remedy(r, flag, present))})
		}
	}
	return lost.problems
}

// hasSuccessor reports whether the successor of a setting is set as well.
func (c *check) hasSuccessor(r Retired) bool {
	gateIsSet := r.Gate != "" && strings.Contains(c.text("feature-gates"), r.Gate)
	flagIsSet := r.Successor != "" && c.isSet(r.Successor)
	return gateIsSet || flagIsSet
}

// conflictWithSuccessor reports a problem if both the old and the new name of a setting are set for etcd 3.6. That
// version knows both names, but accepts only one of them at a time.
func (c *check) conflictWithSuccessor(r Retired) {
	if r.Since == 6 && c.version.Minor == 6 && r.Flag != catchUpKey && c.isSet(r.Flag) && c.hasSuccessor(r) {
		c.report(r.Flag, Problem{Text: "is set together with its successor, so etcd 3.6 would fail to start: remove one of them"})
	}
}

// remedy says what should replace a setting, and at which point of the upgrade.
func (c *check) remedy(r Retired, flag string, present *check) string {
	switch {
	case flag == "enable-v2" && !r.hasNoEffect(c.text(flag)):
		return "move all clients of the v2 API to v3 (Patroni uses v2 if its configuration has an etcd section), then remove the setting (docs/restart.md)"
	case r.Flag == "" && c.version.Minor < present.version.Minor:
		return "remove it" + c.predecessors(flag)
	case r.Successor == "" && r.Gate == "", r.hasNoEffect(c.text(flag)):
		return "remove it"
	}
	successor := c.successor(r)
	switch {
	case present.version.Minor >= r.Since:
		return "replace it with " + successor
	case r.Since == r.RemovedIn && c.settings[flag].From == etcdconf.Flag:
		return fmt.Sprintf("replace it with the variables %s=%s and %s=%[2]s, so that each version of etcd reads the one that it knows",
			unitfile.Variable(flag), c.text(flag), unitfile.Variable(r.Successor))
	case r.Since == r.RemovedIn:
		return "set " + successor + " as well"
	}
	return fmt.Sprintf("upgrade to 3.%d first, which supports both settings, then replace it with %s, and continue to %s", r.Since, successor, c.version)
}

// successor returns the new setting in the same form as the old one: as a flag, a variable or a key in a file.
func (c *check) successor(r Retired) string {
	flag, value := r.Successor, cmp.Or(r.Value, c.text(r.Flag))
	if r.Gate != "" {
		flag, value = "feature-gates", fmt.Sprintf("%s=%t", r.Gate, r.NoEffectAt != "true")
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

// predecessors returns the part of the advice for a downgrade that names the older settings to use instead.
func (c *check) predecessors(flag string) string {
	var names []string
	for _, r := range RetiredSettings() {
		gated := flag == "feature-gates" && r.Gate != "" && strings.Contains(c.text(flag), r.Gate+"=")
		renamed := r.Successor == flag && r.Flag != catchUpKey
		if gated || renamed {
			names = append(names, r.Flag)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ", and set " + strings.Join(names, " and ") + " instead"
}

// IsFatal reports whether the problem is certain to prevent etcd from working.
func (p Problem) IsFatal() bool { return !p.Advisory && !p.Uncertain }

// String returns the text of the problem, preceded by the location of its setting.
func (p Problem) String() string {
	if p.Place == "" {
		return p.Text
	}
	return p.Place + ": " + p.Text
}
