package conffile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// The defaults that setup writes into the configuration. Nobody has chosen them, so they yield to the cluster's settings.
const (
	SetupCompaction    = "1h"
	SetupSnapshotEvery = "auto"
)

// Cluster is this host's view of the cluster's settings. The zero value sets nothing.
type Cluster struct {
	File statedir.ClusterSettings
	Copy clusterconf.Copy
	// Values are those for the next start of etcd. They differ from the copy's only while config set is changing them.
	Values   clusterconf.Values
	Replaced clusterconf.Replaced // likewise
	// ReadErr is only a reason for a warning, because a damaged copy must not keep etcd down, and maintain replaces it.
	ReadErr error
	// Inherited ranks below Values. InheritedErr, too, is only a reason for a warning.
	Inherited    clusterconf.Inheritance
	InheritedErr error
}

// Propose replaces the values by those that config set or unset asks for. An empty value removes an inherited setting.
func (c *Cluster) Propose(values clusterconf.Values) {
	c.Values = values.Known()
	c.Replaced = c.Copy.Replaced.With(values)
	c.Inherited = c.Inherited.Below(values)
}

func readCluster(root, unit string) Cluster {
	if generator.CheckUnit(unit) != nil {
		return Cluster{}
	}

	c := Cluster{File: statedir.ClusterSettingsOf(root, unit)}
	c.Copy, c.ReadErr = c.File.Read()
	c.Values = c.Copy.Values.Known()
	c.Replaced = c.Copy.Replaced
	c.Inherited, c.InheritedErr = c.File.Inherited()
	c.Inherited = c.Inherited.Below(c.Values)

	if pending := c.File.Pending(); pending != nil {
		// While config set restarts the members, each gets the new values for a single start (the pending values), and
		// the cluster stores them only after the last restart. elastic-etcd's own settings need no restart, so for
		// those the copy still applies.
		for _, s := range clusterconf.Settings {
			if s.Name.IsEtcds() {
				c.Values[s.Name] = pending[s.Name]
			}
		}
		c.Values = c.Values.Known()
		c.Replaced = c.Replaced.With(pending)
		c.Inherited = c.Inherited.Below(pending)
	}

	return c
}

// clusterVariables returns the cluster's settings for elastic-etcd itself.
func (c *Config) clusterVariables() (all environ.Vars) {
	for _, name := range c.Cluster.Values.Names() {
		switch {
		case name == clusterconf.BucketCredentials && !c.hasOwnCredentials():
			all = append(all, credentialsVariable+"="+c.Cluster.File.CredentialsFile())
		case name != clusterconf.BucketCredentials && !name.IsEtcds():
			all = append(all, string(name)+"="+c.Cluster.Values[name])
		}
	}
	return all
}

// inheritedVariables returns the inherited settings for elastic-etcd itself.
func (c *Config) inheritedVariables() (all environ.Vars) {
	values := c.Cluster.Inherited.Values
	for _, name := range values.Names() {
		if !name.IsEtcds() {
			all = append(all, string(name)+"="+values[name])
		}
	}
	return all
}

const credentialsVariable = "AWS_SHARED_CREDENTIALS_FILE"

func (c *Config) hasOwnCredentials() bool { return c.ownCredentialsPlace() != "" }

// ownCredentialsPlace returns where this host sets its own login to a bucket, or "".
func (c *Config) ownCredentialsPlace() string {
	for _, l := range c.files.Lines {
		if l.Name == credentialsVariable || l.Name == "AWS_PROFILE" {
			return locationOf(l)
		}
	}
	if _, err := os.Lstat(filepath.Join("/", c.Root, bucket.DefaultCredentialsFile)); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return bucket.DefaultCredentialsFile
}

// yields reports whether the cluster's value replaces that of the configuration files. The files normally win, but not
// with the default of --snapshot-every that setup has written there.
func (c *Config) yields(variable string) bool {
	name := clusterconf.Name(variable)
	return name == clusterconf.SnapshotEvery && c.files.Vars[variable] == SetupSnapshotEvery && c.Cluster.Values[name] != ""
}

// HostValue returns the value of one of elastic-etcd's own settings on this host, or the zero value if it has the default.
func (c *Config) HostValue(name clusterconf.Name) clusterconf.HostValue {
	value, origin, _ := c.Stack().Lookup(string(name))
	v := clusterconf.HostValue{Value: value, Source: clusterconf.FromHost, Place: c.PlaceOf(string(name))}
	if name == clusterconf.BucketCredentials {
		v.Place = c.ownCredentialsPlace()
	}

	switch {
	case origin == FromHook, origin == FromUnit:
		v.Place = c.unitOfHook()
	case origin == FromMembers:
		v.Source = clusterconf.FromMembers
	case origin == FromKernel:
		v.Place = "the kernel command line"
	case c.yields(string(name)), v.Place == "" && c.Cluster.Values[name] != "":
		v.Source = clusterconf.FromCluster
		v.Place = ""
	case name == clusterconf.SnapshotEvery && v.Value == SetupSnapshotEvery:
		v.Source = clusterconf.FromSetup
	case v.Place == "":
		return clusterconf.HostValue{}
	}

	return v
}

// PlaceOf returns the location ("file:line") of the last assignment of a variable, or "" if no file sets it.
func (c *Config) PlaceOf(variable string) string {
	for _, l := range slices.Backward(c.files.Lines) {
		if l.Name == variable {
			return locationOf(l)
		}
	}
	return ""
}
