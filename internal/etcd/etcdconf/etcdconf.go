// Package etcdconf is the one model of etcd's settings on a host. It says what an etcd reads at its
// start and where each value stands, as which user it runs, and how a decision can reach it.
//
// etcd takes a setting from a flag or else from a variable. With --config-file it takes all from
// that file, and ignores flags and variables.
package etcdconf

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Source is the form in which etcd gets a setting.
type Source int

// The sources. Default is for a value that etcd derives, and Derived for one that elastic-etcd does.
const (
	Default Source = iota
	Variable
	Flag
	YAML
	Derived
)

// Value is one setting of etcd.
type Value struct {
	Text      string // lists are separated by commas
	From      Source
	Place     string // for messages: a file, or a directive of the unit
	Untrusted bool   // a user other than root may have set it
}

// User is who runs etcd. The zero value is root.
type User struct {
	Name, Group string
	Groups      []string
	Dynamic     bool // systemd makes the user at the start
}

// Account returns the user's IDs.
func (u User) Account() (account.Account, error) { return account.Lookup(u.Name, u.Group, u.Groups) }

// Config holds the settings of one etcd. The zero value sets nothing.
type Config struct {
	User   User
	Launch Launch
	// File is the path of the configuration file, "" if etcd has none.
	File string
	// Unread says why that file could not be read. Then no setting is known.
	Unread error
	// Vouched is the operator's word that a wrapper which cannot be followed passes variables on.
	Vouched bool
	// Release is that of etcd, if it is known. One key of the configuration file depends on it.
	Release joiner.Release
	// Binary is the etcd that a delivery puts in place of the unit's own, "" for none.
	Binary string

	unit     generator.Unit
	process  generator.Process
	values   map[string]Value  // by the name of the flag
	flags    map[string]string // on etcd's command line, even if it ignores them
	document document          // the content of File

	files                 *files
	start                 launch.Start // one way in which the unit starts etcd
	program, imageVersion string
	strangers             []error
}

// OfUnit returns the settings that a unit gives its etcd. They leave out the environment file
// ownFile, which holds an earlier decision.
func OfUnit(u generator.Unit, ownFile string) Config {
	u = withOwnCommand(u)
	own := cmp.Or(ownFile, "/run/elastic-etcd/"+u.Name+".env")
	written := []string{ownFile, FilesOf("", u.Name).Pointer, FilesOf("", u.Name).NoProxy}
	c := ofProcess(u, u.Process(written...), files{own: own})
	roots := ofProcess(u, u.OnlyRoots().Process(written...), files{own: own, onlyRoots: true})
	for _, flag := range slices.Concat(c.Flags(), roots.Flags()) {
		if v := c.values[flag]; v.Text != roots.Get(flag) || c.Path(flag) != roots.Path(flag) {
			v.Untrusted = true
			c.values[flag] = v
		}
	}
	c.User, c.strangers = roots.runsAs(), roots.files.strangers
	c.program, c.imageVersion = roots.start.Program, roots.start.Container.Version()
	if file := c.values["config-file"]; file.Text != "" {
		withFile := c
		withFile.readFile(c.Path("config-file"), file.Untrusted)
		if withFile.Unread == nil || !c.Launch.indirect() { // a script may write the file, and an image may have it
			return withFile
		}
	}
	return c
}

// OfFile returns the settings of an etcd that a script starts with this configuration file.
func OfFile(path string) Config {
	var c Config
	c.unit.WorkingDirectory = "."
	c.File = path
	c.Unread = c.parse(account.Account{}, false)
	return c
}

// ofProcess reads flags and variables.
func ofProcess(u generator.Unit, p generator.Process, f files) Config {
	f.user = User{u.User, u.Group, u.Groups, u.DynamicUser}
	c := Config{User: f.user, unit: u, process: p, files: &f, flags: map[string]string{}}
	c.readStarts()
	return c
}

// flagOf returns the flag that a variable of etcd stands for.
func flagOf(variable string) (flag string, is bool) {
	name, is := strings.CutPrefix(variable, "ETCD_")
	flag = strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	return flag, is && unitfile.Variable(flag) == variable
}

// Lookup returns the setting for a flag of etcd, such as "data-dir".
func (c Config) Lookup(flag string) (Value, bool) {
	v, set := c.values[flag]
	return v, set
}

// Get returns the text of a setting, "" if there is none.
func (c Config) Get(flag string) string { return c.values[flag].Text }

// Path returns a setting as a path on the host that does not depend on a working directory.
func (c Config) Path(flag string) string {
	path, _ := c.onHost(c.start, c.Get(flag))
	return path
}

// Flags returns the names of all settings, sorted.
func (c Config) Flags() []string { return slices.Sorted(maps.Keys(c.values)) }

// Clashes returns the flags whose variable is set too, even to the same or an empty value. etcd 3.4
// and later end on them. Those that a decision replaces are left out.
func (c Config) Clashes() []string {
	if c.File != "" || c.Launch == Container || c.start.Opaque {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.flags)), func(flag string) bool {
		_, set := c.start.Env[unitfile.Variable(flag)]
		replaced := c.rewrites() && slices.Contains(decided, flag)
		return !set || replaced
	})
}

// argument is a flag on a command line.
type argument struct {
	name, value string
	at, words   int // its first word, and how many it has
}

// parseFlags returns the flags among words. A word that is no flag counts as the value of the flag
// before it: after a boolean flag, etcd would end on it.
func parseFlags(words []string) []argument {
	var all []argument
	for i, word := range words {
		if !strings.HasPrefix(word, "-") || strings.Trim(word, "-") == "" {
			continue
		}
		a := argument{at: i, words: 1}
		var assigned bool
		a.name, a.value, assigned = strings.Cut(strings.TrimPrefix(word[1:], "-"), "=")
		switch {
		case assigned:
		case i+1 < len(words) && !strings.HasPrefix(words[i+1], "-"):
			a.value, a.words = words[i+1], 2
		default:
			a.value = "true"
		}
		all = append(all, a)
	}
	return all
}
