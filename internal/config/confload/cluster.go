package confload

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// withClusterSettings adds the cluster's settings for etcd and the inherited ones, except those that this host overrides.
func (c completed) withClusterSettings() completed {
	c = c.withoutReplacedLines()
	values := clusterconf.Change(c.inheritedValues()).Apply(c.Config.Cluster.Values)
	var wanted []joiner.Setting
	for _, name := range values.Names() {
		if name.IsEtcds() && !c.overridesCompaction(name) {
			wanted = append(wanted, joiner.Setting{Flag: name.Flag(), Value: values[name]})
		}
	}

	var used []joiner.Setting
	c.conf, used = c.conf.WithClusterSettings(wanted)
	c.derived = slices.Concat(c.derived, used)

	if v, _ := c.conf.Lookup(compactionRetention); v.From == etcdconf.Cluster {
		// With a configuration file, etcd before 3.6 has no default for the mode.
		c.conf, used = c.conf.With([]joiner.Setting{{Flag: compactionMode, Value: "periodic"}})
		c.derived = slices.Concat(c.derived, used)
	}

	return c
}

// withoutReplacedLines removes the lines in etcd's own files that yield to the cluster's settings. A host's own line
// normally wins. But the cluster's settings can name a value that they replace (clusterconf.Replaced), and a line
// yields for as long as it has that value.
func (c completed) withoutReplacedLines() completed {
	if len(c.Config.Cluster.Replaced) == 0 {
		return c
	}

	own := c.hostValues(nil)
	c.replaced = map[clusterconf.Name]clusterconf.Line{}
	for _, name := range c.Config.Cluster.Replaced.Yielding(c.Config.Cluster.Values, clusterconf.Report{Settings: own}) {
		if line := own[name]; line.Value != "" {
			c.replaced[name] = clusterconf.Line{Value: line.Value, Place: line.Place}
			c.etcd = c.etcd.Without(name.Flag())
			c.conf = c.conf.Without(name.Flag())
		}
	}

	return c
}

// overridesCompaction keeps the mode and the retention together, because the mode is the unit of the retention.
func (c completed) overridesCompaction(name clusterconf.Name) bool {
	isCompaction := name == clusterconf.CompactionMode || name == clusterconf.CompactionRetention
	return isCompaction && c.ownCompaction().Source == clusterconf.FromHost
}

// ownCompaction returns the source and the place of the compaction that this host configures itself, if it does.
func (c completed) ownCompaction() clusterconf.HostValue {
	mode := cmp.Or(c.Config.Cluster.Values[clusterconf.CompactionMode], "periodic")
	ownMode := c.etcd.ExplicitValue(compactionMode)
	switch retention := c.Options.Fleet.Compaction; {
	case c.etcd.ExplicitValue(compactionRetention) != "":
		return clusterconf.HostValue{Source: clusterconf.FromHost, Place: c.placeOf(clusterconf.CompactionRetention)}
	case ownMode != "" && ownMode != mode:
		return clusterconf.HostValue{Source: clusterconf.FromHost, Place: c.placeOf(clusterconf.CompactionMode)}
	case retention == 0:
		return clusterconf.HostValue{}
	case retentionText(retention) == conffile.SetupCompaction:
		return clusterconf.HostValue{Source: clusterconf.FromSetup, Place: c.Config.PlaceOf(environ.OfFlag("auto-compaction"))}
	}

	return clusterconf.HostValue{Source: clusterconf.FromHost, Place: c.Config.PlaceOf(environ.OfFlag("auto-compaction"))}
}

// placeOf returns where this host sets one of etcd's settings, with the line if that is in elastic-etcd's configuration.
func (c completed) placeOf(name clusterconf.Name) string {
	v, _ := c.etcd.Lookup(name.Flag())
	if line := c.Config.PlaceOf(string(name)); v.Place != "" && strings.HasPrefix(line, v.Place+":") {
		return line
	}
	return v.Place
}

// hostValues returns the value that each of the cluster's settings has at the next start. derived are the settings that
// elastic-etcd passes to etcd.
func (c completed) hostValues(derived []joiner.Setting) map[clusterconf.Name]clusterconf.HostValue {
	if c.Config == nil {
		return nil
	}

	all := map[clusterconf.Name]clusterconf.HostValue{}
	for _, s := range clusterconf.Settings {
		v := c.Config.HostValue(s.Name)
		if s.Name.IsEtcds() {
			v = c.etcdValue(s.Name, derived)
		}
		if line, isReplaced := c.replaced[s.Name]; isReplaced {
			v.Replaces = line
			v.Source = cmp.Or(v.Source, clusterconf.FromCluster) // the mode goes with the retention
		}
		if v.Source != "" {
			v.Value = s.Normalize(v.Value)
			all[s.Name] = v
		}
	}

	return all
}

func (c completed) etcdValue(name clusterconf.Name, derived []joiner.Setting) clusterconf.HostValue {
	switch v, _ := c.conf.Lookup(name.Flag()); {
	case v.From == etcdconf.Cluster && c.Config.Cluster.Values[name] != v.Text:
		return clusterconf.HostValue{Value: v.Text, Source: clusterconf.FromMembers}
	case v.From == etcdconf.Cluster:
		return clusterconf.HostValue{Value: v.Text, Source: clusterconf.FromCluster}
	case c.etcd.ExplicitValue(name.Flag()) != "":
		canYield := c.Config.PlaceOf(string(name)) == "" && c.etcd.CanOverride(name.Flag())
		return clusterconf.HostValue{Value: v.Text, Source: clusterconf.FromHost, Place: c.placeOf(name), CanYield: canYield}
	case name != clusterconf.CompactionRetention && !c.overridesCompaction(name):
		return clusterconf.HostValue{}
	}

	own := c.ownCompaction()
	if i := slices.IndexFunc(derived, func(s joiner.Setting) bool { return s.Flag == name.Flag() }); i >= 0 {
		own.Value = derived[i].Value
	}

	return own
}
