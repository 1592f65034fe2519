// Package startcheck finds the configuration errors that would prevent etcd from starting, or from answering once
// it runs. It is never stricter than etcd: anything that it cannot determine is not reported as a problem. The
// tests in e2e/suite/startcheck compare each rule with real servers.
//
// This package checks etcd's own settings, as package etcdconf has read them. It builds on package preflight,
// which checks how the other members see this host.
//
// The secret is what the hosts of a cluster share to derive a CA from it. That CA issues etcd's certificates, and the
// admin certificate, which logs in as etcd's user root. A derived setting is one that elastic-etcd computes, for
// example from the host's address or the secret. Most checks treat its value as unknown. A wrapper is whatever stands
// between ExecStart= and etcd, such as a script, sudo or a container engine.
package startcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Etcd describes the etcd that is about to start. The zero value passes all checks.
type Etcd struct {
	DataDir, WALDir string
	Certs           membercerts.Dir // the certificates from the secret; "" if there is no secret
	SELinux         selinux.Kernel  // nil if labels are not checked

	settings          map[string]setting // by the name of the flag
	fromFile          bool               // the settings come from a --config-file, for which other rules apply
	mayBeIncomplete   bool               // the settings may be incomplete, because the program that starts etcd may add others
	hasUnknownWrapper bool               // etcd has a wrapper that could not be analyzed, and that may change anything
	clashing          []string           // the flags that are also set by a variable
	inContainer       bool
	unmounted         map[string]string // see mountRemedies
	mounts            []launch.Mount
	process           process
}

type setting struct {
	etcdconf.Value
	onHost         string // Text as a path on the host; "" if the host has no such path
	isValueUnknown bool   // etcd will receive a value other than Text
}

// ListenPeerURLs returns etcd's listen-peer-urls. It is "" if they are not set, if a wrapper may replace them, or if they
// are addresses inside a container.
func (e Etcd) ListenPeerURLs() string {
	urls := e.settings["listen-peer-urls"]
	if e.inContainer || e.hasUnknownWrapper || urls.isValueUnknown {
		return ""
	}
	return urls.Text
}

// Problem is one reason why etcd would not work.
type Problem struct {
	Flag, Place string // the setting, and where it is defined
	Text        string // what is wrong, and what to do
	Transient   bool   // the problem may resolve itself, for example when a file is delivered late
	Uncertain   bool   // etcd may start anyway
	Advisory    bool   // etcd starts, but the operator should know about it
}

// Program is the etcd binary.
type Program struct {
	Path           string // the binary to run with --version to validate the flags; "" if it must not be run
	PackagedBinary string // the path of the etcd from an elastic-etcd-etcd-MINOR package, if it replaces the binary in ExecStart=
	Version        joiner.Version
	Release        joiner.Release // with the patch level, if that is known
	IsReplaced     bool           // a package will replace it before it starts, so its age does not matter
}

// ProgramOf describes the binary that this host would start. If its release is unknown, only the rules common to all
// versions apply.
func ProgramOf(ctx context.Context, etcd *etcdbin.Program) Program {
	release, _ := etcd.Release(ctx)
	return Program{Path: etcd.EtcdPath(), PackagedBinary: etcd.Chosen.Etcd, Version: release.Version, Release: release}
}

// check holds the state of one run of all checks.
type check struct {
	Etcd
	version      joiner.Version
	release      joiner.Release
	user         *account.Account // nil if unknown
	pendingChown []string         // directories whose owner systemd will change to the user
	problems     []Problem

	allSettings  map[string]setting // all settings, including those that this etcd rejects
	parsedByEtcd bool               // the etcd binary has parsed the settings
	unknownFlags []string           // the flags that the binary does not know
}

// Check returns the problems that p would have if it were started with these settings.
func (e Etcd) Check(ctx context.Context, p Program) []Problem {
	return slices.Compact(e.run(ctx, p).problems)
}

func (e Etcd) run(ctx context.Context, p Program) *check {
	c := &check{Etcd: e, version: p.Version, release: p.Release, allSettings: e.settings, parsedByEtcd: p.Path != ""}
	c.settings = maps.Clone(e.settings)
	c.findUser()
	c.dirs()
	c.programs(p.PackagedBinary)
	c.requiredUnitFiles()
	c.labels(p.PackagedBinary)
	if p.Version.Major == 2 { // etcd 2 has different flags and rules
		return c
	}

	if !p.IsReplaced {
		c.warnOutdated()
	}

	c.clashes()
	c.booleanFlags()
	c.parseFlags(ctx, p.Path)
	c.urls()
	c.tls()
	c.certMounts()
	c.adminKey()
	c.warnIgnoredNames()
	c.secretCompatibility()
	c.values()
	c.tokenKeys()
	c.outputs()
	return c
}

func (c *check) warnOutdated() {
	if warning, outdated := etcdbin.Outdated(c.version); outdated {
		text := warning.Text + ": " + warning.Hint.String()
		c.problems = append(c.problems, Problem{Text: text, Uncertain: true, Advisory: true})
	}
}

func (c *check) clashes() {
	if c.isBefore34() { // it prefers the flag, and only logs a warning
		return
	}
	for _, flag := range c.clashing {
		c.failf(flag, "is also set as %s, and etcd fails to start if both are set: remove one of them", unitfile.Variable(flag))
	}
}

// booleanFlags finds mistakes such as "--client-cert-auth true". etcd treats the second word as a positional
// argument, and it accepts no such arguments.
func (c *check) booleanFlags() {
	words := c.process.command
	for i := 1; i+1 < len(words); i++ {
		flag := strings.TrimLeft(words[i], "-")
		followedByBool := words[i+1] == "true" || words[i+1] == "false"
		if c.settings[flag].From == etcdconf.Flag && followedByBool {
			c.failf(flag, "takes its value only after an equals sign: write --%s=%s", flag, words[i+1])
		}
	}
}

// isSet reports whether a flag is set, even if its value is unknown.
func (c *check) isSet(flag string) bool { return c.settings[flag].Text != "" }

// isKnownUnset reports whether a flag is known not to be set.
func (c *check) isKnownUnset(flag string) bool { return !c.mayBeIncomplete && !c.isSet(flag) }

// text returns the value of a flag, "" if it is not set or unknown.
func (c *check) text(flag string) string {
	if c.settings[flag].isValueUnknown {
		return ""
	}
	return c.settings[flag].Text
}

// list returns the comma-separated items of a flag. Like etcd, it does not trim spaces.
func (c *check) list(flag string) []string {
	if c.text(flag) == "" {
		return nil
	}
	return strings.Split(c.text(flag), ",")
}

// mayBeOn reports whether a boolean flag is true or unknown.
func (c *check) mayBeOn(flag string) bool {
	on, _ := strconv.ParseBool(c.text(flag))
	mayBeSetElsewhere := c.mayBeIncomplete && !c.isSet(flag)
	unknown := c.settings[flag].isValueUnknown || mayBeSetElsewhere
	return on || unknown
}

// isAtLeast reports whether etcd is known to have this minor version or a later one.
func (c *check) isAtLeast(minor int64) bool { return c.version.Major == 3 && c.version.Minor >= minor }

// isBefore34 reports whether etcd is known to be 3.3 or older.
func (c *check) isBefore34() bool {
	return c.version.Known() && !c.isAtLeast(4) && c.version.Major <= 3
}

func (c *check) is34() bool { return c.isAtLeast(4) && !c.isAtLeast(5) }

// failf reports that etcd rejects a setting. The message is appended to the name of the setting. An etcd that is
// newer than those against which the rules were tested may accept more.
func (c *check) failf(flag, format string, args ...any) {
	c.report(flag, Problem{Text: fmt.Sprintf(format, args...), Uncertain: c.version.IsNewerThanSupported()})
}

func (c *check) report(flag string, p Problem) {
	s := c.settings[flag]
	name := "--" + flag
	switch {
	case s.From == etcdconf.Variable, s.From == etcdconf.Cluster:
		name = unitfile.Variable(flag)
	case c.fromFile:
		name = flag
	}

	p.Flag = flag
	p.Place = s.Place
	p.Text = name + " " + p.Text
	p.Uncertain = p.Uncertain || c.hasUnknownWrapper
	c.problems = append(c.problems, p)
}

// Of describes the etcd that a unit starts with these settings. If there is no unit, u is the zero Unit, and conf
// holds the settings from the environment or from a configuration file.
func Of(u generator.Unit, conf etcdconf.Config) Etcd {
	e := Etcd{settings: settingsOf(conf), fromFile: conf.File != "", mayBeIncomplete: !conf.IsComplete(), clashing: conf.Clashes()}
	if conf.Launch == etcdconf.NoUnit {
		return e
	}

	e.process = process{
		Execution: u.Execution,
		dir:       conf.Dir(),
		command:   u.Command,
		program:   conf.ExecutedProgram(),
		files:     append([]string{u.File}, u.DropIns...),
	}
	e.process.etcd = conf.Program()
	e.process.startPre = u.Execution.Before
	e.process.switchesUser = conf.User.Name != u.User
	program := filepath.Base(u.Command[0])
	e.hasUnknownWrapper = !conf.IsFullyAnalyzed()
	switch {
	case conf.Launch == etcdconf.Container:
		e.inContainer = true
		e.unmounted = mountRemedies(conf)
		e.mounts = conf.Mounts()
		e.process.OwnRoot = true
		e.process.OwnNetwork = true
	case conf.Launch != etcdconf.Script && !strings.HasPrefix(program, "etcd") && !slices.Contains(launchers, program):
		e.hasUnknownWrapper = true
	}

	wrapped := conf.Launch == etcdconf.Script || e.inContainer
	if wrapped && !slices.Contains(engines, program) && !onlyStartsEtcd(u.Command[0]) {
		e.process.Before = append(slices.Clip(e.process.Before), u.Command[:1])
	}

	mayRedirect := wrapped || strings.ContainsAny(strings.Join(u.Command, " "), ">|")
	if mayRedirect {
		e.process.JournalStreams = nil
	}

	e.process.Privileged = e.process.Privileged || conf.HasPrivilegedCommand()
	if !e.process.Privileged && !e.process.OwnRoot {
		user := conf.User
		if user.Dynamic {
			user.Name = cmp.Or(user.Name, strings.TrimSuffix(u.Name, ".service"))
		}
		e.process.user = &user
	}

	return e
}

// replacedFlags matches the settings that elastic-etcd overrides or removes when it decides how etcd starts.
var replacedFlags = regexp.MustCompile(`^(name|data-dir|wal-dir|config-file|initial-advertise-peer-urls|initial-cluster.*|discovery.*|` +
	`force-new-cluster|proxy)$`)

func settingsOf(conf etcdconf.Config) map[string]setting {
	// Package etcdconf misreads "--quota-backend-bytes -1" as two boolean flags.
	misread := slices.ContainsFunc(conf.Flags(), func(flag string) bool { return !flagName.MatchString(flag) })
	all := map[string]setting{}
	for _, flag := range conf.Flags() {
		v, _ := conf.Lookup(flag)
		mayBeMisread := misread && v.From == etcdconf.Flag && v.Text == "true"
		opaque := replacedFlags.MatchString(flag) || v.From == etcdconf.Derived || mayBeMisread
		all[flag] = setting{Value: v, onHost: conf.OnHost(flag), isValueUnknown: opaque}
	}
	return all
}

// launchers are programs that start etcd without changing the files and addresses that it sees.
var launchers = strings.Fields("bash chrt dash env ionice nice numactl runuser setpriv sh sudo taskset")

// harmlessLine matches a line of a script that changes no file.
var harmlessLine = regexp.MustCompile(`^\s*(#.*|(set|export|cd|source|\.)\s[^;&|>]*|\w+=[^;&|>]*)?$`)

// onlyStartsEtcd reports whether a program does nothing but start etcd. That is true of a script with a single
// command, and of an etcd binary with a name such as etcd-v3.6.
func onlyStartsEtcd(program string) bool {
	text, err := boundedfile.Read(program)
	if err != nil { // too large for a script
		return strings.HasPrefix(filepath.Base(program), "etcd")
	}
	lines := slices.DeleteFunc(strings.Split(strings.ReplaceAll(string(text), "\\\n", " "), "\n"), harmlessLine.MatchString)
	return len(lines) == 1 && !strings.ContainsAny(lines[0], ";&")
}
