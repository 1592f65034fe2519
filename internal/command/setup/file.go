package setup

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// sourceFlags say where the cluster is. One that is given replaces all those of an earlier run.
var sourceFlags = []string{"hosts", "discovery", "discovery-token", "endpoints", "initial-cluster", "discovery-srv", "discovery-command"}

// compose makes the file from the flags, and from the file of an earlier run.
func (r *run) compose() (err error) {
	earlier, err := r.earlierText()
	if err != nil {
		return err
	}
	if r.Flags, err = r.Flags.Kept(); err != nil {
		return err
	}
	if r.Flags["initial-cluster-state"] == joiner.StateNew { // which must not be kept
		r.New = true
		delete(r.Flags, "initial-cluster-state")
	}
	r.takeMinor()
	r.Flags["secret-file"] = SecretPath
	r.file = confwrite.File{By: command, Earlier: earlier, Variables: r.Flags.Variables(), Drop: r.outdated(earlier)}
	draft, err := r.draft(nil)
	if err != nil {
		return err
	}
	r.unit = draft.Unit
	return cmp.Or(r.checkOverridden(draft), r.checkSource(draft.Variables()), r.checkGroup(draft.Variables()), r.checkSecret())
}

// earlierText returns the file of an earlier run, "" if there is none. Another main file is an error.
func (r *run) earlierText() (string, error) {
	conf, _ := conffile.Read(r.root) // the draft has the same mistakes, unless the flags mend them
	if conf == nil || len(conf.Files()) == 0 || filepath.Base(filepath.Dir(conf.Files()[0])) == generator.ConfigName+".d" {
		return "", nil
	}
	file := conf.Files()[0]
	text, _ := boundedfile.Read(r.path(file))
	if file == confwrite.Path && confwrite.WrittenBy(command, string(text), environ.OfFlag("secret-file")+"="+SecretPath) {
		return string(text), nil
	}
	return "", exit.Refused(fmt.Errorf(`this host has a configuration already (%s), which setup does not overwrite: for a cluster that runs, see "Move a running cluster onto a secret" in the manual; otherwise move the file away`, file))
}

// outdated returns the variables of an earlier file that the flags replace without setting them.
func (r *run) outdated(earlier string) (names []string) {
	given := r.Flags
	conf, _ := conffile.DraftText(r.root, confwrite.Path, earlier)
	had := func(flag string) string { return conf.Variables().Get(environ.OfFlag(flag)) }
	drop := slices.DeleteFunc(given.Names(), func(flag string) bool { return given[flag] != "" })
	changes := func(flag string) bool { return given[flag] != "" && given[flag] != had(flag) }
	changesSource := slices.ContainsFunc(sourceFlags, changes)
	if changesSource {
		drop = append(drop, sourceFlags...)
	}
	hosts, _ := address.ParseHosts(had("hosts"))
	sizeIsFromList := had("cluster-size") == strconv.Itoa(len(hosts))
	entersGroup := changes("group") && given["group"] == "true" // a group outgrows its list
	if sizeIsFromList && (changesSource || entersGroup) {
		drop = append(drop, "cluster-size")
	}
	if given["unit"] == generator.DefaultUnit {
		names = append(names, environ.OfFlag("unit"))
	}
	for _, flag := range drop {
		if given[flag] == "" {
			names = append(names, environ.OfFlag(flag))
		}
	}
	return names
}

// draft returns the configuration that the host would have, with a secret that is not installed yet.
func (r *run) draft(given *secret.Source) (*conffile.Config, error) {
	text, err := r.file.Text()
	if err != nil {
		return nil, err
	}
	conf, err := conffile.DraftText(r.root, confwrite.Path, text)
	if err != nil {
		return nil, exit.Refused(err)
	}
	conf.Secret, conf.PlannedUnit, conf.Provisional = given, r.plannedUnit, true
	return conf, nil
}

// checkOverridden refuses a flag that would have no effect.
func (r *run) checkOverridden(draft *conffile.Config) error {
	for _, flag := range slices.Sorted(maps.Keys(r.Flags)) {
		name := environ.OfFlag(flag)
		if r.Flags[flag] == "" || draft.Variables().Get(name) == r.Flags[flag] {
			continue
		}
		place := draft.Place(flag)
		if place == "" || strings.HasPrefix(place, confwrite.Path+":") {
			place = "the kernel command line"
		}
		return exit.Refused(fmt.Errorf("%s sets another value for --%s, and would win: remove %s there", place, flag, name))
	}
	return nil
}

// checkSource refuses a host that could not find its cluster, and a --new without founders.
func (r *run) checkSource(has environ.Vars) error {
	set := func(flag string) bool { return has.Get(environ.OfFlag(flag)) != "" }
	hasToken := set("discovery") || set("discovery-token")
	r.founders = foundersIn(has)
	switch {
	case !slices.ContainsFunc(sourceFlags, set):
		return exit.Usagef("setup needs to know where the cluster is: give --hosts=ADDRESS,ADDRESS,ADDRESS, or a token with --discovery=URL")
	case r.NoStart && (r.New || hasToken):
		return exit.Usagef("--no-start prepares a restore, but with --new or a token this host could found an empty cluster at its next boot: give --hosts without --new")
	case hasToken: // a token knows whether its cluster is new
		r.New = false
	case r.New && r.founders == "":
		return exit.Usagef("--new needs the founders: give --hosts=ADDRESS,ADDRESS,ADDRESS")
	}
	return nil
}

// foundersIn returns the setting that lists the founders, "" if there is none.
func foundersIn(has environ.Vars) string {
	return cmp.Or(has.Get(environ.OfFlag("hosts")), has.Get(environ.OfFlag("initial-cluster")), has.Get(environ.OfFlag("discovery-srv")))
}

// retention is how much history etcd keeps. Without a limit, any cluster fills its quota in the end.
const retention = "1h"

// complete adds the settings that setup chooses, unless the operator has.
func (r *run) complete(s settings.Settings, t *etcdunit.Target, draft *conffile.Config) {
	// The length of a list that may grow is not kept: each start counts it again.
	if s.Policy.Size > 0 && !s.Sources.HostsMayGrow {
		r.addUnlessSet(draft, "cluster-size", strconv.Itoa(s.Policy.Size))
	}
	if t.Etcd.Explicit("auto-compaction-retention") == "" {
		r.addUnlessSet(draft, "auto-compaction", retention)
	}
}
