package settings

import (
	"context"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// WhenEmptyFlag is the name of the flag that lets fixed hosts bootstrap if all of them are empty.
const WhenEmptyFlag = "bootstrap-when-empty"

// The texts with which doctor and check-config name the result of HasStandingNew.
const (
	StandingNewText = "settings have --initial-cluster-state=new or --new, so hosts that are reinstalled " +
		"while the others are unreachable bootstrap a second cluster"
	StandingNewRemedy = "once the cluster runs, remove that setting (ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new) from all hosts, " +
		"and from their image or user data; with a secret and fixed hosts, " +
		"ELASTIC_ETCD_BOOTSTRAP_WHEN_EMPTY=true can stay in its place"
)

// HasStandingNew reports whether the settings allow a list of members to bootstrap a cluster even while the other hosts
// are unreachable. That is the effect of --new and --initial-cluster-state=new. If --new was only given to setup, it
// applies until the host has data.
func (s Sources) HasStandingNew() bool { return s.Bootstrap.Flag != "" && !s.HasToken }

// BootstrapsFromList reports whether the listed hosts may bootstrap a cluster.
func (o Options) BootstrapsFromList() bool { return isNew(o.Sources) || o.Fleet.BootstrapWhenEmpty }

// CheckWhenEmpty returns an error if --bootstrap-when-empty cannot work with the other options, which have given s. Only
// a start checks that, because other commands may be pointed at a single member.
func (o Options) CheckWhenEmpty(s Settings) error {
	if !o.Fleet.BootstrapWhenEmpty {
		return nil
	}

	reject := func(problem string, others ...string) error {
		return exit.Usagef("--%s %s", WhenEmptyFlag, problem).About(append([]string{WhenEmptyFlag}, others...)...)
	}
	list := s.Sources.WhenEmpty
	switch {
	case isNew(o.Sources):
		return reject("excludes --new and --initial-cluster-state=new, which bootstrap even if other hosts are silent: "+
			"leave those out", "initial-cluster-state")
	case o.Fleet.SecretFile == "":
		return reject("needs a secret, with which the hosts prove that they have no data: give --secret-file")
	case s.Sources.HasToken:
		return reject("and a discovery token would both bootstrap a cluster: give only one of them")
	case o.Fleet.Group:
		return reject("needs fixed hosts, but those of --group come and go: use a discovery token instead", "group")
	case o.Fleet.Hosts == "" && o.Sources.InitialCluster == "":
		return reject("needs the list of all hosts: give --hosts=ADDRESS,ADDRESS,ADDRESS")
	case list != nil && !list.FromDNS && list.Size < 2:
		return reject("needs at least two hosts, because only another host can tell a first boot from a reinstallation: "+
			"list all hosts, including those that have yet to join, or leave it out. "+
			"A new cluster of a single host needs --new instead", "hosts")
	}
	return nil
}

// initialMembersWhenEmpty returns Sources.WhenEmpty.
func initialMembersWhenEmpty(o Options, all Sources) *joiner.Discovery {
	canApply := o.Fleet.SecretFile != "" && !o.Fleet.Group && all.Bootstrap.Flag == ""
	if !o.Fleet.BootstrapWhenEmpty || !canApply {
		return nil
	}

	for _, hint := range all.Hints {
		if static, isList := hint.(*discovery.Static); isList {
			list := static.Look(context.Background())
			list.FromDNS = all.HostsMayGrow
			return &list
		}
	}
	return nil
}
