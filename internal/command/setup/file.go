package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// sourceFlags are the flags that select a discovery source. Passing any of them replaces all the sources of an earlier
// run.
var sourceFlags = []string{"hosts", "discovery", "discovery-token", "endpoints", "initial-cluster", "discovery-srv", "discovery-command"}

const signingFlag = "signing-secret-file"

// composeFile builds the configuration file from the flags and from the file that an earlier run wrote.
func (r *run) composeFile() (err error) {
	earlier, err := earlierText(r.Before)
	if err != nil {
		return err
	}

	if r.Flags, err = r.Flags.ForStorage(); err != nil {
		return err
	}

	r.Flags, _ = r.Flags.WithCopies(r.root)
	if strings.EqualFold(r.Flags["initial-cluster-state"], joiner.StateNew) { // it applies to one bootstrap, so it must not be stored
		r.New = true
		delete(r.Flags, "initial-cluster-state")
	}

	r.extractMinorVersion()
	if err := r.chooseUseOfSecret(earlier); err != nil {
		return err
	}

	r.file = confwrite.File{By: command, Earlier: earlier, Variables: r.Flags.Variables(), Drop: r.obsoleteVariables(earlier)}
	draft, err := r.draft(nil)
	if err != nil {
		return err
	}

	r.unit = draft.Unit
	overriddenErr := checkOverridden(r.Flags, draft)
	sourceErr := r.checkSource(draft.Variables()) // it may clear r.New
	return cmp.Or(overriddenErr, sourceErr, checkGroup(draft.Variables(), r.New), r.secrets.check(r.certsDir(draft), &r.report))
}

// chooseUseOfSecret sets the flag that names the installed secret. A host whose secret only signs keeps that use, because
// the other one starts a migration to TLS.
func (r *run) chooseUseOfSecret(earlier string) error {
	conf, _ := conffile.DraftText(r.root, confwrite.Path, earlier)
	signsOnly := func(setting func(flag string) string) bool {
		return settings.FleetOptions{SecretFile: setting("secret-file"), SigningSecretFile: setting(signingFlag)}.SignsOnly()
	}

	isAsked := signsOnly(func(flag string) string { return r.Flags[flag] })
	wasChosen := signsOnly(func(flag string) string { return conf.Variables().Get(environ.OfFlag(flag)) })
	switch {
	case !isAsked && !wasChosen:
		r.Flags["secret-file"] = SecretPath
		delete(r.Flags, signingFlag)
	case r.New && isAsked != wasChosen: // both are set in the fresh start of a host that has joined an adopted cluster
		return exit.Usagef("--new would bootstrap a cluster without TLS, because this host's secret only signs: omit --new to join an adopted cluster")
	default:
		r.Flags["secret-file"] = ""
		r.Flags[signingFlag] = SecretPath
		// An adopted cluster keeps its own compaction, also if an earlier run with --secret-file has written the default.
		_, isGiven := r.Flags["auto-compaction"]
		hasDefault := !wasChosen && conf.Variables().Get(environ.OfFlag("auto-compaction")) == conffile.SetupCompaction
		if hasDefault && !isGiven {
			r.Flags["auto-compaction"] = ""
		}
	}

	return nil
}

// earlierText returns the contents of the file that an earlier run wrote, or "" if there is none. It returns an error
// if the host has a main configuration file that setup did not write.
func earlierText(before conffile.Host) (string, error) {
	conf := before.Config // any errors show up again in the draft, unless the flags fix them
	if conf == nil || len(conf.Files()) == 0 || filepath.Base(filepath.Dir(conf.Files()[0])) == generator.ConfigName+".d" {
		return "", nil
	}
	file := conf.Files()[0]
	text, _ := boundedfile.Read(filepath.Join(before.Root, file))
	if file == confwrite.Path && confwrite.WrittenBy(command, string(text), environ.OfFlag("secret-file")+"="+SecretPath) {
		return string(text), nil
	}

	if file == confwrite.Path && onlyAddsSettings(before, string(text)) {
		return "", exit.Refused(fmt.Errorf("this host has a configuration already (%s), "+
			"which setup does not overwrite, but which names no cluster", file)).
			WithHintf("if an image or user data writes that file, change its path there to %[3]s. "+
				"On this host, run setup again after: `mkdir -p %[2]s && mv -n %[1]s %[3]s`",
				file, confwrite.DropInDir, confwrite.DropInDir+"/00-local.conf")
	}
	return "", exit.Refused(fmt.Errorf(`this host has a configuration already (%s), which setup does not overwrite: `+
		`if the cluster is running, see "Move a running cluster onto a secret" in the manual`, file)).
		WithHintf("if its data is lost, to see how to restore it or to start afresh, run: `elastic-etcd status`")
}

// onlyAddsSettings reports whether the main file, which has this text, is the operator's addition to a setup that has
// yet to run, such as the lines for a bucket.
func onlyAddsSettings(before conffile.Host, text string) bool {
	return !before.Sources.Files.NamesCluster() && !before.Config.HasHook() && !confwrite.WrittenBy("adopt", text)
}

// obsoleteVariables returns the variables to delete from the earlier file, because the flags clear them or make them
// obsolete.
func (r *run) obsoleteVariables(earlier string) (names []string) {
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
	entersGroup := changes("group") && given["group"] == "true" // a group may grow beyond its list of hosts
	listIsObsolete := changesSource || entersGroup
	if sizeIsFromList && listIsObsolete {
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

// needsRestart reports whether the new file changes a setting that the running etcd has got at its start.
func (r *run) needsRestart(ctx context.Context) bool {
	if r.report.changesInheritance() {
		return true
	}

	if !r.report.hasAction(Write) || r.changesOnlyTimers() {
		return false
	}

	host, err := r.systemd.Host(ctx, r.unit)
	if err != nil {
		return true
	}
	defer host.Target.Close()

	s, err := r.settingsOf(ctx, r.report.Text)
	host.Target.HostRoot = r.root
	return err != nil || restart.ChangesSettings(host.Target, s)
}

// changesOnlyTimers reports whether the old and the new file differ, but only in the settings of snapshots and metrics.
// Unlike a comparison with the running etcd, that needs no record of its start.
func (r *run) changesOnlyTimers() bool {
	otherLines := func(text string) []string {
		return slices.DeleteFunc(slices.Sorted(strings.Lines(text)), func(line string) bool {
			return strings.HasPrefix(line, environ.OfFlag("snapshot-")) || strings.HasPrefix(line, environ.OfFlag("metrics-dir"))
		})
	}
	return r.file.Earlier != r.report.Text && slices.Equal(otherLines(r.file.Earlier), otherLines(r.report.Text))
}

// settingsOf returns the settings that the host would have with this text in its configuration file.
func (r *run) settingsOf(ctx context.Context, text string) (settings.Settings, error) {
	given, err := r.secrets.planned()
	if err != nil {
		return settings.Settings{}, err
	}
	conf, err := conffile.DraftText(r.root, confwrite.Path, text)
	if err != nil {
		return settings.Settings{}, err
	}
	conf.Secret = given
	conf.Provisional = true
	return r.check.Settings(ctx, conf)
}

// draft returns the configuration that the host would have once the file and the given secret were installed.
func (r *run) draft(given *secret.Source) (*conffile.Config, error) {
	text, err := r.file.Text()
	if err != nil {
		return nil, err
	}
	conf, err := conffile.DraftText(r.root, confwrite.Path, text)
	if err != nil {
		return nil, exit.Refused(errors.New(format.OneLine(err)))
	}
	conf.Secret = given
	conf.PlannedUnit = r.plannedUnit
	conf.ReplacesEtcd = r.replacesEtcd()
	conf.Provisional = true
	return conf, nil
}

// checkOverridden refuses a flag that would have no effect, because another file or the kernel command line overrides
// it.
func checkOverridden(given confwrite.Flags, draft *conffile.Config) error {
	for _, flag := range slices.Sorted(maps.Keys(given)) {
		name := environ.OfFlag(flag)
		if given[flag] == "" || draft.Variables().Get(name) == given[flag] {
			continue
		}

		if _, origin, _ := draft.Stack().Lookup(name); origin == conffile.FromHook {
			return exit.Refused(fmt.Errorf("the hook of %s configures this host, and its --%s would take precedence", draft.Unit, flag)).
				WithHintf("such a host needs no setup, not even for a restore. To change a setting, edit the line of the hook. "+
					"To see the next step, run: `elastic-etcd status --unit=%s`", draft.Unit)
		}

		place := draft.Place(flag)
		if place == "" || strings.HasPrefix(place, confwrite.Path+":") {
			place = "the kernel command line"
		}
		return exit.Refused(fmt.Errorf("%s sets a different value for --%s, which would take precedence: remove %s there", place, flag, name))
	}
	return nil
}

// checkSource refuses a configuration without a discovery source, and --new without a list of initial members.
func (r *run) checkSource(vars environ.Vars) error {
	set := func(flag string) bool { return vars.Get(environ.OfFlag(flag)) != "" }
	hasToken := set("discovery") || set("discovery-token")
	r.initialMembers = initialMembersIn(vars)
	mayBootstrap := r.New || hasToken
	switch {
	case !slices.ContainsFunc(sourceFlags, set):
		return exit.Usagef("setup needs to know where the cluster is: pass --hosts=ADDRESS,ADDRESS,ADDRESS, or a token with --discovery=URL")
	case r.NoStart && mayBootstrap:
		return exit.Usagef("--no-start prepares a restore, " +
			"but with --new or a token this host could bootstrap an empty cluster at its next boot: pass --hosts without --new")
	case hasToken: // the discovery service knows whether the token's cluster is new
		r.New = false
	case r.New && r.initialMembers == "":
		return exit.Usagef("--new needs the list of initial members: pass --hosts=ADDRESS,ADDRESS,ADDRESS")
	}

	return nil
}

// initialMembersIn returns the value of the setting that lists the initial members, or "" if there is none.
func initialMembersIn(vars environ.Vars) string {
	return cmp.Or(vars.Get(environ.OfFlag("hosts")), vars.Get(environ.OfFlag("initial-cluster")), vars.Get(environ.OfFlag("discovery-srv")))
}

// addSizeAndCompaction adds the cluster size and automatic compaction to the file, unless the operator has set them.
// Without compaction, every cluster eventually fills its quota.
func (r *run) addSizeAndCompaction(ctx context.Context, s settings.Settings, t *etcdunit.Target, draft *conffile.Config) {
	// If the list of hosts may grow, its length is not stored as the size, because each start counts the hosts again.
	isCounted := s.Policy.Size > 0 && !s.Sources.HostsMayGrow
	if isCounted && draft.Variables().Get(environ.OfFlag("cluster-size")) == "" {
		size := s.Policy.Size
		if !r.New { // the list of a new cluster is complete
			size = max(size, r.runningVoters(ctx, s))
		}
		r.addUnlessSet(draft, "cluster-size", strconv.Itoa(size))
	}
	if t.LastOrNext().Etcd.ExplicitValue("auto-compaction-retention") == "" && s.SecretMode != settings.SecretSigns { // an adopted cluster keeps its own compaction
		r.addUnlessSet(draft, "auto-compaction", conffile.SetupCompaction)
	}
}

// runningVoters returns the number of voters in the cluster that this host is to join, or 0 if none answers. A later host
// may be given a single address, and with a size of one it could not even replace a dead member.
func (r *run) runningVoters(ctx context.Context, s settings.Settings) int {
	if r.NoStart {
		return 0
	}

	h, err := openQuietly(s)
	if err != nil {
		return 0
	}
	defer h.Close()

	_, o, _ := h.Observe(ctx) // the start reports any error
	// The member list is used even without a quorum, because the member that has just died may have been the leader.
	status, isFound := joiner.StatusOf(s.Policy, o)
	if !isFound {
		return 0
	}

	return status.Voters
}
