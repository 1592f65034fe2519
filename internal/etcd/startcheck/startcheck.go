// Package startcheck finds what would keep etcd from starting, or from answering once it runs. It
// is never stricter than etcd: what it cannot know is no problem, and e2e/suite/startcheck compares
// each rule with real servers.
//
// It is the upper layer, for etcd's own settings: package preflight checks how the members see this host.
package startcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Etcd is the etcd that is about to start. The zero value has no problem.
type Etcd struct {
	DataDir, WALDir string
	Certs           membercerts.Dir // of the secret, "" without one
	SELinux         selinux.Kernel  // nil if labels are not checked

	settings    map[string]setting // by the name of the flag
	fromFile    bool               // they stand in a --config-file, which has rules of its own
	partial     bool               // whatever starts etcd may add others
	unsure      bool               // a wrapper that is not understood may change anything
	clashing    []string           // the flags that are also set by a variable
	inContainer bool
	process     process
}

type setting struct {
	etcdconf.Value
	onHost string // Text as a path, "" if the host does not have it
	opaque bool   // Text is not what etcd gets
}

// Problem is one cause for which etcd would not work.
type Problem struct {
	Flag, Place string // the setting, and where it stands
	Text        string // what is wrong, and what to do
	Passing     bool   // it may go away by itself, as a file may still be delivered
	Doubt       bool   // etcd may start all the same
	Caution     bool   // etcd does start, and the operator should know all the same
}

// Program is the etcd binary.
type Program struct {
	Path    string // "" if it must not be run
	Package string // the program of a package that replaces the unit's own etcd, if any
	Version joiner.Version
	Release joiner.Release // with the patch level, if that is known
}

// check is one run of the rules.
type check struct {
	Etcd
	version  joiner.Version
	release  joiner.Release
	user     *account.Account // nil if unknown
	pending  []string         // directories that systemd will give to the user
	problems []Problem

	written map[string]setting // the settings, also those that this etcd rejects
	asked   bool               // etcd itself has parsed them
	unknown []string           // the flags that it lacks
}

// Check returns the problems of a start of p with these settings.
func (e Etcd) Check(ctx context.Context, p Program) []Problem {
	return slices.Compact(e.run(ctx, p).problems)
}

func (e Etcd) run(ctx context.Context, p Program) *check {
	c := &check{Etcd: e, version: p.Version, release: p.Release, written: e.settings, asked: p.Path != ""}
	c.settings = maps.Clone(e.settings)
	c.findUser()
	c.dirs()
	c.programs(p.Package)
	c.filesOfSystemd()
	c.labels(p.Package)
	if p.Version.Major == 2 { // other flags and other rules
		return c
	}
	c.clashes()
	c.switches()
	c.parseFlags(ctx, p.Path)
	c.urls()
	c.tls()
	c.ignoredNames()
	c.fitsSecret()
	c.values()
	c.otherFiles()
	return c
}

func (c *check) clashes() {
	for _, flag := range c.clashing {
		c.failf(flag, "is also set as %s, and etcd ends on that: remove one", unitfile.Variable(flag))
	}
}

// switches finds "--client-cert-auth true". etcd takes the second word for an argument, and has none.
func (c *check) switches() {
	words := c.process.command
	for i := 1; i+1 < len(words); i++ {
		flag := strings.TrimLeft(words[i], "-")
		if c.settings[flag].From == etcdconf.Flag && (words[i+1] == "true" || words[i+1] == "false") {
			c.failf(flag, "takes its value only after an equals sign: write --%s=%s", flag, words[i+1])
		}
	}
}

// given reports whether a flag is set, even if its value is unknown.
func (c *check) given(flag string) bool { return c.settings[flag].Text != "" }

// lacks reports whether a flag is known not to be set.
func (c *check) lacks(flag string) bool { return !c.partial && !c.given(flag) }

// text returns the value of a flag, "" if it is not set or unknown.
func (c *check) text(flag string) string {
	if c.settings[flag].opaque {
		return ""
	}
	return c.settings[flag].Text
}

// list returns the items of a flag, which etcd does not trim.
func (c *check) list(flag string) []string {
	if c.text(flag) == "" {
		return nil
	}
	return strings.Split(c.text(flag), ",")
}

// mayBeOn reports whether a switch is true or unknown.
func (c *check) mayBeOn(flag string) bool {
	on, _ := strconv.ParseBool(c.text(flag))
	unknown := c.settings[flag].opaque || (c.partial && !c.given(flag))
	return on || unknown
}

// since reports whether etcd is known to be of this minor or a later one.
func (c *check) since(minor int64) bool { return c.version.Major == 3 && c.version.Minor >= minor }

func (c *check) is34() bool { return c.since(4) && !c.since(5) }

// newestKnown is the last minor that the rules were compared with. A later one may accept more.
const newestKnown = 7

// failf reports that etcd rejects a setting. The text follows its name.
func (c *check) failf(flag, format string, args ...any) {
	c.report(flag, Problem{Text: fmt.Sprintf(format, args...), Doubt: c.since(newestKnown+1) || c.version.Major > 3})
}

func (c *check) report(flag string, p Problem) {
	s := c.settings[flag]
	name := "--" + flag
	switch {
	case s.From == etcdconf.Variable:
		name = unitfile.Variable(flag)
	case c.fromFile:
		name = flag
	}
	p.Flag, p.Place, p.Text, p.Doubt = flag, s.Place, name+" "+p.Text, p.Doubt || c.unsure
	c.problems = append(c.problems, p)
}
