package etcdconf

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Source is the form in which etcd gets a setting.
type Source int

// The sources of a setting. Default means that etcd derives the value, and Derived that elastic-etcd does.
// Cluster stands for the cluster's settings, which elastic-etcd passes on in the same way as derived ones.
const (
	Default Source = iota
	Variable
	Flag
	YAML
	Derived
	Cluster
)

// Value is one setting of etcd.
type Value struct {
	Text      string // lists are separated by commas
	From      Source
	Place     string // for messages: a file, or a directive of the unit
	Untrusted bool   // a user other than root may have set it
}

// User is the user that etcd runs as. The zero value is root.
type User struct {
	Name, Group string
	Groups      []string
	Dynamic     bool // systemd allocates the user at each start
}

// Account returns the user's IDs.
func (u User) Account() (account.Account, error) { return account.Lookup(u.Name, u.Group, u.Groups) }

// Config holds the settings of one etcd. The zero value sets nothing.
type Config struct {
	User   User
	Launch Launch
	// File is the path of the configuration file, "" if etcd has none.
	File string
	// ReadErr is the error from reading File. If it is set, no setting is known.
	ReadErr error
	// WrapperPassesEnv means that the operator has confirmed that a wrapper which cannot be analyzed passes the variables
	// on to etcd.
	WrapperPassesEnv bool
	// Release is the release of etcd, if it is known. The spelling of one key in the configuration file depends on
	// it.
	Release joiner.Release
	// Binary is the etcd that Deliver substitutes for the unit's own, or "" to keep the unit's etcd.
	Binary string

	unit     generator.Unit
	process  generator.Process
	values   map[string]Value  // by the name of the flag
	flags    map[string]string // the flags on etcd's command line, even if etcd ignores them
	beside   map[string]Value  // the flags and variables beside File, which etcd ignores
	document document          // the content of File

	overridden []string // the flags of the settings that the decision adds; only Deliver sets them

	files                 *files
	start                 launch.Start // how the unit starts etcd; the first possibility, if a script has several branches
	program, imageVersion string
	untrustedFiles        []error
}

// OfUnit returns the settings that a unit passes to its etcd. It ignores the environment file ownFile, which
// contains an earlier decision.
func OfUnit(u generator.Unit, ownFile string) Config {
	u = withOwnCommand(u)
	own := cmp.Or(ownFile, generator.RuntimeFile(u.Name, ".env"))
	written := []string{ownFile, FilesOf("", u.Name).Pointer, FilesOf("", u.Name).NoProxy}
	c := ofProcess(u, u.Process(written...), files{decisionFile: own})
	// Read the settings a second time, without the files that a user other than root can change. A value that differs
	// may have been chosen by such a user.
	trusted := ofProcess(u, u.OnlyRoots().Process(written...), files{decisionFile: own, onlyTrusted: true})
	for _, flag := range slices.Concat(c.Flags(), trusted.Flags()) {
		if v := c.values[flag]; v.Text != trusted.Get(flag) || c.Path(flag) != trusted.Path(flag) {
			v.Untrusted = true
			c.values[flag] = v
		}
	}

	c.User = trusted.runsAs()
	c.untrustedFiles = trusted.files.untrusted
	c.program, c.imageVersion = trusted.start.Program, trusted.start.Container.Version()
	if file := c.values["config-file"]; file.Text != "" {
		withFile := c
		withFile.readFile(c.Path("config-file"), file.Untrusted)
		if withFile.ReadErr == nil || !c.Launch.isIndirect() { // a script may still write the file, or a container image may contain it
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
	c.ReadErr = c.parse(account.Account{}, false)
	return c
}

// ofProcess reads flags and variables.
func ofProcess(u generator.Unit, p generator.Process, f files) Config {
	f.user = User{u.User, u.Group, u.Groups, u.DynamicUser}
	c := Config{User: f.user, unit: u, process: p, files: &f, flags: map[string]string{}}
	c.readStarts()
	return c
}

// flagOf returns the flag that corresponds to an environment variable of etcd.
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

// Clashes returns the flags whose variable is set as well, even to the same or an empty value. etcd 3.4 and later
// fail to start in that case. Flags that a decision replaces are omitted.
func (c Config) Clashes() []string {
	if c.File != "" || c.Launch == Container || c.start.Opaque {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.flags)), func(flag string) bool {
		_, set := c.start.Env[unitfile.Variable(flag)]
		replaced := c.canRewriteCommand() && slices.Contains(decisionFlags, flag)
		return !set || replaced
	})
}

// Ignored returns the flags and variables that someone has set beside a configuration file which lacks them. etcd then
// reads only the file. It omits what the unit of a package sets.
func (c Config) Ignored() []string {
	beside := c
	beside.values = c.beside
	return slices.DeleteFunc(beside.Flags(), func(flag string) bool {
		_, isInFile := c.values[flag]
		isOfPackage := c.beside[flag].From == Variable && (flag == "data-dir" || flag == "unsupported-arch")
		isForScript := c.beside[flag].From == Variable && !slices.Contains(generator.EtcdVariables(), unitfile.Variable(flag)) // as ETCD_OPTS
		return flag == "config-file" || flag == "version" || isForScript || isInFile || isOfPackage || beside.ExplicitValue(flag) == "" || c.ReadErr != nil
	})
}

// argument is a flag on a command line.
type argument struct {
	name, value string
	at, words   int // the index of its first word, and the number of its words
}

// parseFlags returns the flags in a command line. A word that is not a flag is treated as the value of the
// preceding flag. This holds even for a boolean flag, because etcd would fail to start with such a word there.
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
			a.value = words[i+1]
			a.words = 2
		default:
			a.value = "true"
		}
		all = append(all, a)
	}

	return all
}

// IsFullyAnalyzed reports whether every step from the unit to etcd could be analyzed, so that these are the settings that
// etcd really receives.
func (c Config) IsFullyAnalyzed() bool { return !c.start.Opaque && c.start.Uncertainty == "" }

// IsComplete reports whether the settings are complete, which means that etcd receives no setting other than those that
// Flags lists.
func (c Config) IsComplete() bool {
	if c.File != "" {
		return true
	}
	for flag := range c.settingsOf(c.start) {
		if _, known := c.values[flag]; !known {
			return false
		}
	}
	unitStartsEtcd := c.Launch == Direct || c.Launch == Shell
	return c.IsFullyAnalyzed() && unitStartsEtcd
}

// OnHost is like Path, but only for a file that is known to be on the host. It returns "" for a file that exists
// only in a container.
func (c Config) OnHost(flag string) string {
	if path, known := c.onHost(c.start, c.Get(flag)); known {
		return path
	}
	return ""
}

// Dir returns the working directory of etcd, "" if it is unknown.
func (c Config) Dir() string {
	if !launch.Known(c.start.Dir) {
		return ""
	}
	return c.start.Dir
}

// Overrides reports whether the value that etcd receives differs from the value of the unit's variable. The cause
// can be a flag, a configuration file, or a script that reads the same environment file with the rules of a shell.
func (c Config) Overrides(variable string) bool {
	flag, _ := flagOf(variable)
	v, set := c.values[flag]
	return set && v.From != Derived && v.From != Cluster && v.Text != c.process.Environ[variable]
}

// OfEnviron returns the settings of an etcd that inherits these variables, as NAME=value.
func OfEnviron(environ []string) Config {
	u := generator.Unit{Environment: map[string]string{}}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		u.Environment[name] = value
	}
	return OfUnit(u, "")
}

// stockValues are the values that distribution packages and sample files contain, and that no operator has chosen.
var stockValues = map[string]string{
	"name":                        "default",
	"initial-advertise-peer-urls": "http://localhost:2380", "listen-peer-urls": "http://localhost:2380",
	"advertise-client-urls": "http://localhost:2379", "listen-client-urls": "http://localhost:2379",
}

// ExplicitValue returns the value that the operator has chosen for a setting, "" for none.
func (c Config) ExplicitValue(flag string) string {
	v := c.values[flag]
	host, _ := os.Hostname()
	isHostName := v.Text == host || v.Text == "localhost"
	switch {
	case v.From == Flag:
	case v.From == Derived, v.Text == stockValues[flag], c.files != nil && v.Place == c.files.decisionFile:
		return ""
	case flag == "name" && strings.HasPrefix(v.Place, "Environment=") && isHostName: // ETCD_NAME=%H in the unit of a package
		return ""
	case v.From == YAML && strings.HasSuffix(flag, "client-cert-auth") && v.Text == "false": // etcd's sample file
		return ""
	case v.From == YAML && flag == allowedCN && v.Text == secret.MemberName: // this release of etcd may need a different spelling
		return ""
	}

	return v.Text
}

// With returns the settings with the derived ones added. A derived setting is skipped if the operator has chosen a
// value for it, and the second result lists those that were added.
func (c Config) With(derived []joiner.Setting) (_ Config, used []joiner.Setting) {
	return c.with(derived, Value{From: Derived})
}

// WithClusterSettings is like With. Unlike a derived value, one of the cluster counts as chosen by the operator.
func (c Config) WithClusterSettings(settings []joiner.Setting) (_ Config, used []joiner.Setting) {
	return c.with(settings, Value{From: Cluster, Place: "the cluster's settings"})
}

func (c Config) with(added []joiner.Setting, v Value) (_ Config, used []joiner.Setting) {
	values := map[string]Value{}
	maps.Copy(values, c.values)
	for _, s := range added {
		if c.ExplicitValue(s.Flag) == "" {
			v.Text = s.Value
			values[s.Flag] = v
			used = append(used, s)
		}
	}
	c.values = values
	return c, used
}

// PersistentSettings returns the configuration that etcd receives unchanged at every start, keyed by flag name or, for other
// variables, by variable name. It omits the settings that a decision replaces, because they may differ from one
// start to the next.
func (c Config) PersistentSettings() map[string]string {
	all := map[string]string{}
	for flag, v := range c.values {
		if !slices.Contains(decisionFlags, flag) {
			all[flag] = v.Text
		}
	}

	for name, text := range c.process.Environ { // such as GOMAXPROCS
		_, isInUnit := c.unit.Environment[name]
		isConfigured := isInUnit || c.process.Files[name] != "" // unlike STATE_DIRECTORY, which systemd sets by itself
		isFlag := strings.HasPrefix(name, "ETCD_") || strings.HasPrefix(name, "ELASTIC_ETCD_")
		if isConfigured && !isFlag {
			all[name] = text
		}
	}

	if !c.IsFullyAnalyzed() { // any part of the command may affect etcd
		all["ExecStart="] = fmt.Sprintf("%q", c.unit.Command)
	}

	all["User="] = c.User.Name
	return all
}

// Proxy returns the HTTP proxy variables that etcd receives, and the place where the unit or its script sets the
// proxy. The parameter defaults holds the variables that systemd passes to every service, and the place is "" if the
// proxy comes from there. If noProxy is not empty, the unit is assumed to set NO_PROXY to it.
func (c Config) Proxy(defaults map[string]string, noProxy string) (vars proxyenv.Vars, place string) {
	if c.Launch == NoUnit {
		return vars, ""
	}

	environ := map[string]string{}
	maps.Copy(environ, defaults)
	maps.Copy(environ, c.process.Environ)
	if noProxy != "" {
		for _, name := range proxyenv.NoProxyNames {
			environ[name] = noProxy
		}
	}

	for _, name := range c.unit.Unset {
		delete(environ, name)
	}

	env := c.possibleStarts(environ, nil)[0].Env
	maps.DeleteFunc(env, func(_ string, v launch.Value) bool { return v.Text == "" || !launch.Known(v.Text) })
	for _, name := range proxyenv.ProxyNames {
		v, set := env[name]
		_, inUnit := c.process.Environ[name]
		switch {
		case !set, place != "":
		case !v.Inherited:
			place = v.At.String()
		case inUnit:
			place = c.placeInUnit(name)
		}
	}

	return proxyenv.Read(func(name string) string { return env[name].Text }), place
}

// SharesEnviron reports whether the variables of the unit also reach programs other than etcd and
// elastic-etcd.
func (c Config) SharesEnviron() bool { return c.Launch != Direct || c.unit.OtherCommands }
