package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	signingFlag   = "signing-secret-file"
	maintainTimer = "elastic-etcd-maintain.timer"
	snapshotTimer = "elastic-etcd-snapshot.timer"
)

// configuredSecret returns the file of the secret that a configuration uses, or "".
func configuredSecret(conf *conffile.Config) string {
	if conf == nil {
		return ""
	}
	vars := conf.Variables()
	return cmp.Or(vars.Get(environ.OfFlag("secret-file")), vars.Get(environ.OfFlag(signingFlag)))
}

// readSecret returns the secret for --all. A secret that the host already has is never replaced.
func (c Command) readSecret() (secret.CAs, error) {
	conf := c.ReadHost().For(c.Unit).Config // the check of the draft reports its mistakes
	path := cmp.Or(configuredSecret(conf), confwrite.SecretPath)
	installed, err := secret.ReadFile(c.path(path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, exit.Refused(fmt.Errorf("the installed secret cannot be read, and adopt does not overwrite it: %w", err)).
			WithHintf("move %s away", path)
	}

	source := c.Options.Fleet.SecretPath()
	if source == "" && installed == nil && configuredSecret(conf) != "" {
		return nil, exit.Usagef("%s is missing: %w", path, secret.ErrNoSecret)
	}

	if source == "" && installed == nil {
		return nil, exit.Usagef("--all needs a secret, which must be the same on all hosts").
			WithHintf("pass --signing-secret-file=FILE. If no host has one yet, create it with: " +
				"`elastic-etcd secret new >etcd.secret`")
	}

	if source == "" {
		return installed, nil
	}

	given, err := confwrite.ReadSecretOnce(source)
	switch {
	case err != nil:
		return nil, exit.Usagef("read the secret: %w", err)
	case installed == nil:
		return given, nil
	case slices.ContainsFunc(given, func(ca *secret.CA) bool { return installed.ByID(ca.ID) == nil }):
		return nil, exit.Refused(fmt.Errorf("the given file has the secret %s, but %s has %s, which adopt does not overwrite", given, path, installed)).
			WithHintf("if the other hosts use the installed secret, pass no secret, " +
				"and otherwise move the installed file away")
	}

	return installed, nil
}

// draft returns the configuration that the host would have. With All, it first adds the missing settings to the file.
func (c Command) draft(ctx context.Context, file *confwrite.File, t *etcdunit.Target, report *Report) (*conffile.Config, error) {
	if !c.All && file.Earlier == "" {
		return file.Draft(), nil
	}

	draft, err := c.draftOf(*file)
	if err != nil || !c.All {
		return draft, err
	}

	if configuredSecret(draft) == "" {
		file.Variables = append(file.Variables, confwrite.Variable{Name: environ.OfFlag(signingFlag), Value: confwrite.SecretPath})
		if draft, err = c.draftWithSecret(*file); err != nil {
			return nil, err
		}
		if c.addsCompaction(ctx, draft, t) { // only now, so that a repetition after an upgrade changes no retention
			file.Variables = append(file.Variables, confwrite.Variable{Name: environ.OfFlag("auto-compaction"), Value: conffile.SetupCompaction})
			report.Warnings = append(report.Warnings, advice.Of("etcd keeps all old revisions, which would fill its database, "+
				"so from its next start on, it discards those older than an hour; to keep them, set ELASTIC_ETCD_AUTO_COMPACTION=0 in that file"))
		}
	}

	every := environ.OfFlag("snapshot-every")
	if value, origin, _ := draft.Stack().Lookup(every); value == "" || origin == conffile.FromDefaults {
		file.Variables = append(file.Variables, confwrite.Variable{Name: every, Value: conffile.SetupSnapshotEvery})
	}

	return c.draftWithSecret(*file)
}

// addsCompaction is false if a host that was adopted earlier keeps all revisions, because whichever member leads compacts
// the history of all.
func (c Command) addsCompaction(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) bool {
	s := settings.Settings{EtcdConf: t.Next().Etcd, Config: draft}
	s.Credentials.User = draft.Variables().Get(environ.OfFlag("user"))
	if confload.DefaultCompaction(c.root, s) == nil {
		return false
	}
	_, ofOthers := c.readSettings(ctx, draft)
	return !slices.ContainsFunc(slices.Collect(maps.Values(ofOthers.Reports)), clusterconf.Report.KeepsAllRevisions)
}

func (c Command) draftWithSecret(file confwrite.File) (*conffile.Config, error) {
	draft, err := c.draftOf(file)
	if err == nil {
		draft.Secret = &secret.Source{Name: configuredSecret(draft), CAs: c.secret}
	}
	return draft, err
}

func (c Command) draftOf(file confwrite.File) (*conffile.Config, error) {
	text, err := file.Text()
	if err != nil {
		return nil, err
	}
	draft, err := conffile.DraftText(c.root, confwrite.Path, text)
	if err != nil {
		return nil, exit.Refused(err)
	}
	return draft, nil
}

// checkSecret refuses to install a secret that the hosts adopted so far do not have. It only warns about an installed one,
// because those hosts' reports may be outdated or forged.
func (c Command) checkSecret(ctx context.Context, draft *conffile.Config) (warnings []string, err error) {
	for _, r := range risk.OfSecrets(c.readSettings(ctx, draft)) {
		if path := draft.Secret.Name; !c.exists(path) {
			return nil, exit.Refused(fmt.Errorf("the given file has the secret %s, and with it %s", c.secret, r.Text)).
				WithHintf("pass the secret that they keep in %s. If it is lost, "+
					"install the new one as %s on all hosts", confwrite.SecretPath, path)
		}
		warnings = append(warnings, fmt.Sprintf("%s. %s", r.Text, r.Remedy))
	}
	return warnings, nil
}

// readSettings returns the reports of the hosts that are adopted so far. It returns none if the cluster cannot be asked, which
// the other checks report.
func (c Command) readSettings(ctx context.Context, draft *conffile.Config) (joiner.Status, risk.SettingsFacts) {
	h, status, err := c.observe(ctx, draft)
	if err != nil {
		return joiner.Status{}, risk.SettingsFacts{}
	}
	defer h.Close()

	return status, h.ReadSettings(ctx, status)
}

// retentionWarnings warns if etcd may compact writes before the frequent snapshots have saved them. setting returns a
// setting of etcd, and own has those of elastic-etcd.
func retentionWarnings(setting func(flag string) string, own environ.Vars) []advice.Advice {
	kept := snapring.ParseRetention(setting("auto-compaction-mode"), setting("auto-compaction-retention"))
	if schedule, isOn := backup.ReadConfig(own).Schedule(); !isOn || !schedule.IsRetentionTooShort(0, kept) {
		return nil
	}

	history := kept.Period.String()
	if kept.Revisions > 0 {
		history = format.Count(int(kept.Revisions), "revision", "revisions")
	}
	return []advice.Advice{advice.Of("etcd keeps only %s of history, so it may compact writes before they are saved, "+
		"which leaves gaps in the restore window. Once all hosts are adopted, run: "+
		"`elastic-etcd config set auto-compaction-mode=periodic auto-compaction-retention=1h`", history)}
}

// installSecret writes the secret of a draft, unless its file exists. remove undoes that.
func (c Command) installSecret(draft *conffile.Config, t *etcdunit.Target) (remove func(), err error) {
	remove = func() {}
	if !c.All {
		return remove, nil
	}

	if err := statedir.MakeCertsDir(string(t.CertsDir)); err != nil { // the sandbox of maintain allows only directories that exist
		return remove, exit.WriteFailed(err)
	}

	path := draft.Secret.Name
	if c.exists(path) {
		return remove, nil
	}

	if _, err := atomicfile.Write(c.path(path), confwrite.SecretText(c.secret), 0o600); err != nil {
		return remove, exit.WriteFailed(err)
	}

	return func() { _ = atomicfile.Remove(c.path(path)) }, nil
}

// describeTimers lists the timers that --all has to enable. Without that flag, it records whether the maintenance is off.
func (r *Report) describeTimers(ctx context.Context, h confwrite.Host, units unitcopy.Plan, all bool) {
	m := h.Target.Manager
	if !all {
		state, err := m.State(ctx, maintainTimer)
		r.lacksMaintenance = err == nil && state.Active != "active"
		return
	}

	for _, timer := range []string{maintainTimer, snapshotTimer} {
		state, err := m.State(ctx, timer)
		if err == nil && state.Load != "loaded" && !units.Writes(timer) {
			r.Warnings = append(r.Warnings, advice.Of("%s is %s, so it cannot be enabled: %s",
				timer, state.LoadText(), h.UnitRemedy(timer, state)))
			continue
		}
		if state.File != "enabled" || state.Active != "active" {
			r.Timers = append(r.Timers, timer)
		}
	}
}

func enableTimers(ctx context.Context, m etcdunit.Manager, timers []string) error {
	if len(timers) == 0 {
		return nil
	}

	err := m.Enable(ctx, timers...)
	if err == nil {
		err = m.Reload(ctx)
	}

	for _, timer := range timers {
		err = errors.Join(err, m.Start(ctx, timer))
	}

	if err != nil {
		return timersOff(err)
	}

	return nil
}

func timersOff(err error) error {
	return exit.Unexpected(fmt.Errorf("the configuration was written, but the timers are off: %w", err)).
		WithHintf("run this command again")
}
