// Package conffile reads this host's configuration from the files in /etc/elastic-etcd and from the kernel command
// line, and reports errors in it for check-config. Package confload combines the result with the flags, and package
// confwrite writes the main file.
//
// A host can also be configured by a hook, which is "elastic-etcd apply" in a command that the operator has added to
// etcd's unit, such as ExecStartPre=. Config.Stack lists all sources in their order of precedence. Two of them come
// from the cluster, and are read from this host's copy in /var/lib/elastic-etcd. The cluster's settings are those that
// "config set" stores once for all hosts. Inherited settings are those that a new host has taken over from the other
// members. The host's own configuration overrides both.
//
// Package generator parses the files, because our systemd generator reads them too. It passes them to etcd's unit with
// EnvironmentFile=, so they can have variables of etcd (ETCD_*) as well as those of elastic-etcd (ELASTIC_ETCD_*).
package conffile

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Config is the configuration of this host, as the generator reads it. It supplies the values of
// the flags that the administrator does not give.
type Config struct {
	Root      string // the directory below which it was read; empty for /
	Unit      string // the unit that runs etcd
	UnitGiven bool   // the command line names the unit, too
	ForChange bool   // the command may change the membership, or data
	// Overridden lists the flags that the command line or the environment sets.
	Overridden []string
	// Secret is used in place of the secret file while setup checks a configuration that it has not installed yet (a draft).
	Secret *secret.Source
	// PlannedUnit is likewise used in place of etcd's unit, on a host that has none yet.
	PlannedUnit *generator.Unit
	// Provisional makes the checks accept a missing address or DNS record, for which a start of etcd would wait. setup
	// sets it.
	Provisional bool
	// TakesData reports that setup is about to make etcd's user the owner of the data, so the checks ignore its owner.
	TakesData bool
	// ReplacesEtcd reports that setup lets a package replace the unit's own etcd, so the checks ignore its age.
	ReplacesEtcd bool
	// Cluster has the cluster's settings, which the files override.
	Cluster Cluster

	files     generator.Config
	kernel    generator.Cmdline
	hook      *hook // nil unless the unit has one
	installed bool  // this is not a draft, so systemd has loaded it
}

// AddTo returns the unit with the configuration files added to its EnvironmentFile= settings, as it will be after systemd
// has run the generator.
func (c *Config) AddTo(u generator.Unit) generator.Unit {
	for _, file := range c.files.Files {
		if file = filepath.Join("/", c.Root, file); !slices.Contains(u.EnvironmentFiles, file) {
			u.EnvironmentFiles = append(slices.Clip(u.EnvironmentFiles), file)
		}
	}
	return u
}

// OnlyUnreadable reports whether all errors are files that this user cannot read.
func OnlyUnreadable(err error) bool {
	return !slices.ContainsFunc(unjoin(err), func(err error) bool { return !errors.Is(err, fs.ErrPermission) })
}

// unjoin returns the errors that errors.Join joined.
func unjoin(err error) []error {
	joined, is := err.(interface{ Unwrap() []error })
	switch {
	case err == nil:
		return nil
	case !is:
		return []error{err}
	}
	var all []error
	for _, err := range joined.Unwrap() {
		all = append(all, unjoin(err)...)
	}
	return all
}

// Draft returns the configuration that this host would have with these lines, so that it can be
// checked before it is written.
func Draft(lines []generator.Assignment) *Config {
	c := &Config{files: generator.Config{Lines: lines, Vars: generator.VariablesOf(lines)}}
	c.Unit, _ = generator.UnitOf(c.files, c.kernel)
	c.hook = readHook(c.Root, c.Unit)
	return c
}

// Files returns the files of the configuration, in the order in which they are read.
func (c *Config) Files() []string { return c.files.Files }

// DraftText is like Draft, but takes the text of the main file at path. As in Read, the other files and the kernel
// command line also apply.
func DraftText(root, path, text string) (c *Config, err error) {
	c = &Config{Root: root}
	c.kernel, _ = generator.ReadCmdline(root) // Read reports its mistakes
	c.files, err = generator.DraftConfigBelow(root, path, text)
	c.Unit, _ = generator.Host{Root: root}.UnitOf(c.files, c.kernel)
	c.Cluster = readCluster(root, c.Unit)
	c.hook = readHook(root, c.Unit)
	return c, err
}

// Place returns the location ("file:line") of the assignment that sets a flag, or "" if no file sets it.
func (c *Config) Place(flag string) string { return c.location([]string{flag}) }

// EtcdLines returns the lines of the configuration that set a variable of etcd.
func (c *Config) EtcdLines() []generator.Assignment {
	return filter.Keep(c.files.Lines, func(l generator.Assignment) bool { return strings.HasPrefix(l.Name, "ETCD_") })
}

// LosesSettings reports whether systemd would drop settings, because it cannot read or parse a file.
func (c *Config) LosesSettings() bool { return c.files.Lost }

// essentialVariable matches the variables without which etcd falls back to http://localhost.
var essentialVariable = regexp.MustCompile(`^(?:ELASTIC_)?(ETCD_(?:SECRET_FILE|HOSTS|ADDRESS|\w+_URLS|(?:PEER_)?CERT_FILE))$`)

// CheckListed returns an error if a unit calls elastic-etcd without loading the configuration files, and does not set
// the essential variables in another way. An empty EnvironmentFile= in a later drop-in has that effect.
func (c *Config) CheckListed(u generator.Unit) error {
	if !c.installed || !isApplyWithoutSettings(u.Decision) {
		return nil
	}

	p := u.Process()
	files := c.AddTo(generator.Unit{}).EnvironmentFiles
	if slices.ContainsFunc(slices.Collect(maps.Values(p.Files)), func(file string) bool { return slices.Contains(files, file) }) {
		return nil
	}

	for _, l := range c.files.Lines {
		name := essentialVariable.FindStringSubmatch(l.Name)
		if name != nil && l.Value != "" && p.Environ[name[1]] == "" && p.Environ["ELASTIC_"+name[1]] == "" {
			return advice.Errorf("%s does not read %s, so etcd would start without %s: "+
				"run `systemctl daemon-reload`, and if that does not help, "+
				"add EnvironmentFile=%s at the end of [Service] with systemctl edit %s",
				u.Name, l.File, l.Name, l.File, u.Name)
		}
	}

	return nil
}

// isApplyWithoutSettings reports whether a command is elastic-etcd apply with no setting on its command line, so that all
// its settings come from variables.
func isApplyWithoutSettings(command []string) bool {
	isSetting := func(word string) bool {
		return word != "--gate" && word != "--promotes" && !strings.HasPrefix(word, "--unit=")
	}
	return len(command) > 1 && command[1] == "apply" && !slices.ContainsFunc(command[2:], isSetting)
}

// mainFile is the one file of the configuration that the units of elastic-etcd name in
// EnvironmentFile=.
const mainFile = "/etc/elastic-etcd/" + generator.ConfigName

// CompleteEnv returns the environment that a process in an elastic-etcd unit would have if systemd had loaded the whole
// configuration instead of only the main file. Environment variables take precedence over the configuration, so the
// main file would otherwise override the other files and the kernel command line. Outside of such a unit, env is
// returned unchanged, and host is not called.
func CompleteEnv(ctx context.Context, host func() Host, env environ.Vars) environ.Vars {
	name := generator.OwnUnit()
	if !strings.HasPrefix(name, "elastic-etcd") {
		return env
	}

	c := host().Config
	if c == nil || host().Err != nil { // the command reports the error
		return env
	}

	m, err := generator.Connect(ctx)
	if err != nil {
		return env
	}
	defer m.Close()

	u, err := m.Unit(ctx, name)
	if err != nil || len(u.Strangers()) > 0 { // a unit with untrusted files gets no further variables
		return env
	}

	return c.completeEnv(env, u)
}

// WithHiddenSwitches returns env with the switches that an empty line of the configuration has hidden. systemd passes
// only the last assignment of a variable, even if that is an empty switch, which counts as not given. host is called
// only if env has such a switch.
func WithHiddenSwitches(host func() Host, env environ.Vars) environ.Vars {
	complete := slices.Clip(env)
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if !environ.IsEmptySwitch(name, value) || host().Config == nil {
			continue
		}

		c := host().Config
		isFromFiles := slices.Contains(c.fileVariables(), variable)
		if hidden, isSet := c.Variables().Lookup(name); isSet && isFromFiles {
			complete = append(complete, name+"="+hidden)
		}
	}
	return complete
}

// completeEnv leaves a variable alone if its value comes neither from the main file nor from Environment= (which the
// main file overrides). In that case another EnvironmentFile= or a script has set it on purpose.
func (c *Config) completeEnv(env environ.Vars, u generator.Unit) environ.Vars {
	if !slices.Contains(u.EnvironmentFiles, mainFile) || strings.EqualFold(env.Get(environ.OfFlag("config")), "no") {
		return env
	}

	unit := environ.OfFlag("unit")
	_, namesUnit := generator.UnitOf(c.files, c.kernel)
	configured := c.Variables()
	complete := slices.Clone(env)
	for _, kv := range configured {
		name, _, _ := strings.Cut(kv, "=")
		value, set := env.Lookup(name)
		inMainFile := slices.ContainsFunc(c.files.Lines, func(l generator.Assignment) bool {
			return strings.HasSuffix(l.File, mainFile) && l.Name == name && l.Value == value
		})
		onPurpose := set && !inMainFile && value != u.Environment[name]
		isDefaultUnit := name == unit && !namesUnit
		if onPurpose || isDefaultUnit {
			continue
		}
		complete = slices.DeleteFunc(complete, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
		complete = append(complete, name+"="+configured.Get(name))
	}

	if other := complete.Get(unit); other != "" && other != c.Unit { // this unit is a copy that serves another etcd on the host
		return env
	}

	return complete
}
