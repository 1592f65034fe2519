package etcdconf

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

var (
	// bootstrapFlags are the settings with which etcd would discover or bootstrap a cluster by itself.
	bootstrapFlags = []string{
		"initial-cluster", "initial-cluster-state", "initial-cluster-token", "force-new-cluster", "proxy",
		"discovery", "discovery-srv", "discovery-srv-name", "discovery-proxy", "discovery-fallback", "discovery-token", "discovery-endpoints",
	}
	// decisionFlags are the flags that a decision replaces or removes. A decision is the settings that package joiner has
	// chosen for the next start.
	decisionFlags = append([]string{"name", "data-dir", "wal-dir", "initial-advertise-peer-urls"}, bootstrapFlags...)
)

// Files are the paths to which a decision is written if etcd uses a configuration file or an HTTP proxy.
type Files struct {
	Merged  string // the copy of the configuration file, with the decision merged in
	Pointer string // the environment file that points ETCD_CONFIG_FILE to the copy
	NoProxy string // the environment file that sets NO_PROXY
}

// FilesOf returns the paths for a unit, below a root directory.
func FilesOf(root, unit string) Files {
	base := filepath.Join(root, generator.RuntimeFile(unit, ""))
	return Files{Merged: base + ".yml", Pointer: base + ".yml.env", NoProxy: base + ".noproxy.env"}
}

// IsNoProxyFile reports whether a path is the Files.NoProxy of any unit.
func IsNoProxyFile(path string) bool {
	is, _ := filepath.Match(FilesOf("", "*").NoProxy, path) // the pattern is well-formed
	return is
}

// Delivery is what must be written so that etcd starts with a decision.
type Delivery struct {
	// Variables is the part of the decision that etcd receives as environment variables.
	Variables joiner.EtcdConfig
	// Merged is the content of Files.Merged. It is nil if etcd receives the decision as variables.
	Merged []byte
	// Command is the value of ExecStart= that replaces the unit's own, or "" if the unit keeps its command.
	Command string
	// OwnFile is the content of elastic-etcd's environment file with the decision, if a script or a container reads
	// that file itself.
	OwnFile []byte
}

// Deliver returns what must be written to pass a decision to etcd. If the whole decision cannot reach etcd (see
// CheckDelivery), etcd receives only the settings that do not conflict with its flags. That is enough for a member that
// already has data.
func (c Config) Deliver(d joiner.EtcdConfig, files Files) (out Delivery, err error) {
	reaches := c.CheckDelivery(d) == nil
	for _, s := range d.More {
		c.overridden = append(c.overridden, s.Flag)
	}

	if reaches && len(c.overridingFlags()) > 0 && c.canRewriteCommand() {
		if out.Command, err = c.command(files.Merged); err != nil {
			return out, err
		}
	}

	switch stripped, command := c.withoutForwarded(); {
	case command != "" && reaches:
		out.Command, out.Variables = command, stripped.variablesFor(d)
	case c.File != "" && reaches:
		out.Merged, err = c.Merged(c.decisionForFile(d))
	case c.File != "": // etcd ignores variables if it has a configuration file
	case out.Command != "":
		out.Variables = d
	case c.Launch == Direct:
		out.Variables = withoutFlags(d, slices.Collect(maps.Keys(c.flags)))
		out.Variables.More = filter.Drop(d.More, func(s joiner.Setting) bool { return c.flags[s.Flag] != "" })
	default:
		out.Variables = c.variablesFor(d)
	}

	if err == nil && c.Binary != "" && out.Command == "" {
		out.Command, err = c.commandWithBinary()
	}

	if err == nil && c.start.NeedsEnvCommand {
		out.Command, err = c.commandWithEnv(out)
	}

	out.OwnFile = c.ownFile(out.Variables)
	return out, err
}

// withoutFlags removes the settings that remain on etcd's command line, because etcd fails to start if a setting
// is given both as a flag and as a variable.
func withoutFlags(d joiner.EtcdConfig, flags []string) joiner.EtcdConfig {
	for _, flag := range flags {
		switch flag {
		case "name":
			d.Name = ""
		case "data-dir":
			d.DataDir = ""
		case "wal-dir":
			d.WALDir = ""
		case "initial-advertise-peer-urls":
			d.InitialAdvertisePeerURLs = nil
		case "initial-cluster-state":
			d.InitialClusterState = ""
		case "initial-cluster-token":
			d.InitialClusterToken = ""
		}
	}

	return d
}

// overridingFlags returns the flags on etcd's command line that would override a decision.
func (c Config) overridingFlags() []string {
	all := slices.Concat(decisionFlags, c.overridden)
	if c.File != "" {
		all = []string{"config-file"}
	}
	return filter.Drop(all, func(flag string) bool {
		value, set := c.flags[flag]
		fromVariable := c.Launch == Shell && value == c.process.Environ[unitfile.Variable(flag)] && strings.Contains(c.unit.Command[2], unitfile.Variable(flag))
		return !set || fromVariable
	})
}

// canRewriteCommand reports whether the flags that would override a decision can be removed from the command line.
func (c Config) canRewriteCommand() bool { return c.checkCommand() == nil }

// checkCommand returns an error if flags would override a decision, and the command cannot be replaced.
func (c Config) checkCommand() error {
	flags := c.overridingFlags()
	if len(flags) == 0 {
		return nil
	}
	if _, err := c.command(""); err != nil {
		return fmt.Errorf("%s sets --%s in ExecStart=, and elastic-etcd cannot replace that command, because %w: "+
			"remove the flags there, and write the settings that etcd needs as variables, such as ETCD_NAME=n1 or ETCD_CONFIG_FILE=FILE",
			c.unit.Name, strings.Join(flags, " --"), err)
	}
	return nil
}

// Check returns an error if etcd must not start with these settings, whatever the decision is.
func (c Config) Check() error {
	switch value, forced := c.flags["force-new-cluster"]; {
	case c.ReadErr != nil:
		return c.ReadErr
	case forced && value != "false" && c.File == "":
		return fmt.Errorf("%s sets --force-new-cluster in %s, so its etcd would leave the other members behind: "+
			"remove it there (elastic-etcd recover repairs a cluster that has lost its quorum)", c.unit.Name, c.start.At)
	case c.Get("force-new-cluster") == "true" && c.File != "":
		return fmt.Errorf("%s sets force-new-cluster, so etcd would leave the other members behind: "+
			"remove it there (elastic-etcd recover repairs a cluster that has lost its quorum)", c.File)
	}
	return nil
}
