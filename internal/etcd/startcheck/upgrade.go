package startcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/unitfile"
)

// CheckRoute returns the problems that these settings would cause during an upgrade or downgrade, in which the
// present etcd is replaced by each program of route in turn. A setting that a version would silently ignore is a
// problem too, but only an advisory one if ignoring it changes nothing. A Program without a Path is not run, so the
// settings that it lacks are known only from the tables of removed and added flags in this file.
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

// ignores reports whether this etcd lacks a setting, according to the binary itself or to the tables in this file.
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

	if present.isBefore34() && c.isAtLeast(4) {
		lost.changesIn34()
	}

	return lost.problems
}

// V2Flag is the setting that makes etcd serve the v2 API.
const V2Flag = "enable-v2"

// changesIn34 reports what etcd 3.4 treats differently from 3.3, although it still knows the setting. The end of the v2
// API is only advisory, because the settings do not show whether a client uses that API.
func (c *check) changesIn34() {
	if !c.isSet(V2Flag) {
		setting := unitfile.Variable(V2Flag) + "=true"
		if c.fromFile {
			setting = V2Flag + ": true"
		}
		text := fmt.Sprintf("version %s no longer serves the v2 API by default (Patroni uses it if its "+
			"configuration has an etcd section): to keep it, first set %s on all members", c.version, setting)
		c.problems = append(c.problems, Problem{Flag: V2Flag, Text: text, Advisory: true})
	}

	if c.fromFile && c.isSet("log-output") {
		c.failf("log-output", "is not a list, so etcd %s would fail to start: replace it with log-outputs: [%s]",
			c.version, c.text("log-output"))
	}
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
	case flag == V2Flag && !r.hasNoEffect(c.text(flag)):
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
		flag = "feature-gates"
		value = fmt.Sprintf("%s=%t", r.Gate, r.NoEffectAt != "true")
		if others := c.text(flag); others != "" {
			value = others + "," + value
		}
	}

	switch {
	case c.fromFile && flag == "peer-skip-client-san-verification":
		return "skip-client-san-verification: " + value + " below peer-transport-security"
	case c.fromFile && flag == "peer-trusted-ca-file":
		return "trusted-ca-file: " + value + " below peer-transport-security"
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

// Retired is a setting that a minor version of etcd 3 has removed. The tests in e2e/suite/startcheck compare the
// table with real servers.
type Retired struct {
	Flag      string
	RemovedIn int64 // the first minor version without the setting
	// Successor is the flag that replaces the setting and accepts the same value. Gate is the feature gate that
	// replaces it. Since is the first minor version that has the replacement.
	Successor, Gate string
	Since           int64
	// Value is the value for the successor, if that differs from the old value.
	Value string
	// NoEffectAt is the value with which the setting has no effect, so that removing it changes nothing. It may be
	// anyValue.
	NoEffectAt string
}

const anyValue = "*"

// RetiredSettings returns the settings that etcd 3.4 to 3.7 have removed. It omits the settings that elastic-etcd
// overrides anyway, such as --discovery.
func RetiredSettings() []Retired {
	all := []Retired{
		{Flag: "ca-file", RemovedIn: 4, Successor: "trusted-ca-file"},
		{Flag: "peer-ca-file", RemovedIn: 4, Successor: "peer-trusted-ca-file"},
		{Flag: "debug", RemovedIn: 5, Successor: "log-level", Value: "debug", Since: 4, NoEffectAt: "false"},
		{Flag: "log-output", RemovedIn: 5, Successor: "log-outputs", Since: 4, NoEffectAt: "default"},
		{Flag: "log-package-levels", RemovedIn: 5, NoEffectAt: anyValue},
		{Flag: "next-cluster-version-compatible", RemovedIn: 5, NoEffectAt: anyValue},
		{Flag: "experimental-backend-bbolt-freelist-type", RemovedIn: 5, Successor: "backend-bbolt-freelist-type", Since: 5, NoEffectAt: "map"},
		{Flag: V2Flag, RemovedIn: 6, NoEffectAt: "false"},
		{Flag: "experimental-enable-v2v3", RemovedIn: 6},
		{Flag: catchUpKey, RemovedIn: 7, Successor: "snapshot-catchup-entries", Since: 6, NoEffectAt: "5000"},
	}
	for name := range strings.FieldsSeq("dial-timeout failure-wait read-timeout refresh-interval write-timeout") {
		all = append(all, Retired{Flag: "proxy-" + name, RemovedIn: 6, NoEffectAt: anyValue})
	}

	for _, plain := range [][2]string{
		{"bootstrap-defrag-threshold-megabytes", "0"}, {"compact-hash-check-time", "1m"}, {"compaction-batch-limit", "1000"},
		{"compaction-sleep-interval", "10ms"}, {"corrupt-check-time", "0"}, {"distributed-tracing-address", "localhost:4317"},
		{"distributed-tracing-instance-id", ""}, {"distributed-tracing-sampling-rate", "0"}, {"distributed-tracing-service-name", "etcd"},
		{"downgrade-check-time", "5s"}, {"enable-distributed-tracing", "false"}, {"memory-mlock", "false"},
		{"peer-skip-client-san-verification", "false"}, {"snapshot-catchup-entries", "5000"}, {"warning-apply-duration", "100ms"},
		{"warning-unary-request-duration", "300ms"}, {"watch-progress-notify-interval", "10m"},
	} {
		all = append(all, Retired{Flag: "experimental-" + plain[0], RemovedIn: 7, Successor: plain[0], Since: 6, NoEffectAt: plain[1]})
	}

	for _, gated := range [][3]string{
		{"compact-hash-check-enabled", "CompactHashCheck", "false"}, {"enable-lease-checkpoint", "LeaseCheckpoint", "false"},
		{"enable-lease-checkpoint-persist", "LeaseCheckpointPersist", "false"}, {"initial-corrupt-check", "InitialCorruptCheck", "false"},
		{"stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag", "false"}, {"txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer", "true"},
	} {
		all = append(all, Retired{Flag: "experimental-" + gated[0], RemovedIn: 7, Gate: gated[1], Since: 6, NoEffectAt: gated[2]})
	}

	return all
}

// catchUpKey is how a configuration file spells --experimental-snapshot-catchup-entries.
const catchUpKey = "experimental-snapshot-catch-up-entries"

// newIn36 are the flags that etcd 3.6 has added and that replace no older flag. They are lost in a downgrade.
var newIn36 = []string{"feature-gates", "log-format", "max-learners"}

func findRetired(flag string) (Retired, bool) {
	all := RetiredSettings()
	if i := slices.IndexFunc(all, func(r Retired) bool { return r.Flag == flag }); i >= 0 {
		return all[i], true
	}
	return Retired{}, false
}

// knownToLack reports whether, according to the tables in this file, a minor version of etcd 3 lacks a setting.
func knownToLack(minor int64, flag string) bool {
	if minor < 6 && slices.Contains(newIn36, flag) {
		return true
	}
	return slices.ContainsFunc(RetiredSettings(), func(r Retired) bool {
		removed := r.Flag == flag && minor >= r.RemovedIn
		notYetAdded := r.Successor == flag && minor < r.Since
		return removed || notYetAdded
	})
}

// hasNoEffect reports whether etcd behaves the same with this value as without the setting.
func (r Retired) hasNoEffect(value string) bool {
	if on, err := strconv.ParseBool(value); err == nil && strconv.FormatBool(on) == r.NoEffectAt {
		return true
	}
	length, err := time.ParseDuration(value)
	idleLength, idleErr := time.ParseDuration(r.NoEffectAt)
	sameLength := err == nil && idleErr == nil && length == idleLength
	return r.NoEffectAt == anyValue || value == r.NoEffectAt || value == "" || sameLength
}
