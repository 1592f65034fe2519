package generator

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// forbiddenFlags are flags that make etcd ignore the configuration in a drop-in.
var forbiddenFlags = []string{"discovery", "discovery-srv", "discovery-token", "discovery-endpoints", "force-new-cluster"}

// preservedFlags are the flags whose values must be preserved when a host's configuration moves from flags
// to variables.
var preservedFlags = []string{"name", "data-dir", "wal-dir", "initial-advertise-peer-urls"}

// Check returns an error that explains why a drop-in for the unit would have no effect on its etcd, or nil
// if the drop-in would work. A flag on etcd's command line overrides the variable of the same name. Since
// 3.4, etcd refuses to start if both are set. Here and in the other methods of Unit, ownFile is the environment file
// that elastic-etcd itself writes for the unit, which is ignored.
func (u Unit) Check(c joiner.EtcdConfig, ownFile string) error {
	if err := u.CheckComments(ownFile); err != nil {
		return err
	}

	env := u.environment(ownFile)
	arguments := u.arguments(env)
	var flags []string
	for _, name := range append(settingNames(c), forbiddenFlags...) {
		if _, found := flag(arguments, name); found {
			flags = append(flags, "--"+name)
		}
	}

	if len(flags) > 0 {
		return fmt.Errorf("%s sets %s in ExecStart=, which a drop-in cannot override: remove %s there%s",
			u.Name, strings.Join(flags, " "), pronoun(flags), replacementHint(c, flags))
	}

	return u.CheckFile(ownFile)
}

func pronoun(flags []string) string {
	if len(flags) == 1 {
		return "it"
	}
	return "them"
}

// replacementHint returns the part of an error message that names the variables to set in place of the
// flags. They matter because a host that loses its data-dir setting would start as a new member.
func replacementHint(c joiner.EtcdConfig, flags []string) string {
	var variables []string
	for _, s := range c.Settings() {
		if slices.Contains(preservedFlags, s.Flag) && slices.Contains(flags, "--"+s.Flag) {
			variables = append(variables, unitfile.Variable(s.Flag)+"="+s.Value)
		}
	}

	if len(variables) == 0 {
		return ""
	}
	return ", and set " + strings.Join(variables, " ") + " instead"
}

// CheckFile returns an error if etcd is started with a configuration file. etcd then ignores all
// variables, including those of a drop-in.
func (u Unit) CheckFile(ownFile string) error {
	env := u.environment(ownFile)
	file, found := flag(u.arguments(env), "config-file")
	if !found && env["ETCD_CONFIG_FILE"] == "" {
		return nil
	}
	return fmt.Errorf("%s starts etcd with the configuration file %q, and etcd then ignores all variables: "+
		"write its settings as variables, such as ETCD_NAME=n1, and remove --config-file or ETCD_CONFIG_FILE",
		u.Name, cmp.Or(file, env["ETCD_CONFIG_FILE"]))
}

// CheckComments returns an error if different versions of systemd would read different etcd settings from
// the environment files. An upgrade of systemd could otherwise change the data directory.
func (u Unit) CheckComments(ownFile string) error {
	old := u
	old.joinsComments = true
	ours := u.environment(ownFile)
	theirs := old.environment(ownFile)

	isReadAlike := maps.Equal(etcdVariablesIn(ours), etcdVariablesIn(theirs)) && slices.Equal(u.arguments(ours), u.arguments(theirs))
	if isReadAlike {
		return nil
	}
	return fmt.Errorf("a comment in an EnvironmentFile= of %s (%s) ends with a backslash: remove it, because some versions of systemd ignore the next line",
		u.Name, strings.Join(u.files(ownFile), ", "))
}

// etcdVariablesIn returns the variables that etcd reads.
func etcdVariablesIn(env map[string]string) map[string]string {
	vars := maps.Clone(env)
	maps.DeleteFunc(vars, func(name, _ string) bool { return !strings.HasPrefix(name, "ETCD_") })
	return vars
}

// Beaten returns the overridden variables: those of c that an EnvironmentFile= of the unit sets to a different value.
// An EnvironmentFile= takes precedence over the Environment= lines of a drop-in.
func (u Unit) Beaten(c joiner.EtcdConfig, ownFile string) []string {
	files := u.fromFiles(ownFile)
	var names []string
	for _, s := range c.Settings() {
		if value, set := files[unitfile.Variable(s.Flag)]; set && value != s.Value {
			names = append(names, unitfile.Variable(s.Flag))
		}
	}
	slices.Sort(names)
	return names
}

// Beats reports whether an EnvironmentFile= of the unit sets any variable of c, and so would override a
// drop-in.
func (u Unit) Beats(c joiner.EtcdConfig, ownFile string) bool {
	files := u.fromFiles(ownFile)
	return slices.ContainsFunc(c.Settings(), func(s joiner.Setting) bool {
		_, set := files[unitfile.Variable(s.Flag)]
		return set
	})
}

// Outranked reports whether a drop-in that sorts after elastic-etcd's, such as the override.conf of
// systemctl edit, mentions variables of etcd. elastic-etcd must then write its settings to an environment file, because
// only an EnvironmentFile= can override the Environment= lines of such a drop-in.
func (u Unit) Outranked() bool {
	return slices.ContainsFunc(u.DropIns, func(path string) bool {
		if filepath.Base(path) <= DropInName {
			return false
		}
		text, err := boundedfile.Read(path)
		return err == nil && strings.Contains(string(text), "ETCD_")
	})
}

// Has reports whether systemd has loaded a drop-in with this configuration. It is not enough that the file
// exists, because the reload may have failed.
func (u Unit) Has(c joiner.EtcdConfig, dropIn, envFile string) bool {
	if !slices.Contains(u.DropIns, dropIn) {
		return false
	}

	if envFile != "" {
		return slices.Contains(u.EnvironmentFiles, envFile)
	}

	for _, s := range c.Settings() {
		if u.Environment[unitfile.Variable(s.Flag)] != s.Value {
			return false
		}
	}

	return true
}

func settingNames(c joiner.EtcdConfig) []string {
	var names []string
	for _, s := range c.Settings() {
		names = append(names, s.Flag)
	}
	return names
}
