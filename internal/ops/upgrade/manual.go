package upgrade

import (
	"cmp"
	"context"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// EtcdOfVersion returns the etcd that the flag --to of upgrade-check names. If an installed package or the host's own etcd
// has that version, the result is that binary, so that the settings can be checked against it.
func EtcdOfVersion(ctx context.Context, version string, ownEtcd etcdbin.Source, installed []etcdbin.Package) (etcdbin.Source, error) {
	release, releaseErr := etcdapi.ParseRelease(version)
	minor, _ := etcdbin.ParseMinor(version)
	p, found := etcdbin.Find(installed, minor)
	if releaseErr != nil && found {
		return etcdbin.Source{Binary: p.Etcd}, nil
	}

	if releaseErr != nil {
		return ownEtcd, releaseErr
	}

	for _, candidate := range []etcdbin.Source{{Binary: p.Etcd, Given: !found}, {Binary: ownEtcd.Binary, Unit: ownEtcd.Unit, Given: ownEtcd.Given}} {
		program := etcdbin.Program{Source: candidate}
		if reported, _ := program.Release(ctx); reported == release {
			return candidate, nil
		}
	}

	return etcdbin.Source{Given: true, Version: release}, nil
}

// CheckByHand decides whether it is safe for the operator to replace this host's etcd manually by the etcd that h is
// configured with. If there is no unit and no configuration file, it assumes that etcd runs with the variables in
// environ.
func CheckByHand(ctx context.Context, h *host.Host, t *etcdunit.Target, environ []string) (joiner.Plan, error) {
	o, err := observeWithV2(ctx, h)
	if err != nil {
		return joiner.Plan{}, err
	}

	o = withAuthState(ctx, h, o)
	conf := h.Settings().EtcdConf
	f := Facts{Policy: h.Settings().Policy, Observation: o}
	if t.Name == "" && len(conf.Flags()) == 0 {
		conf = etcdconf.OfEnviron(environ)
	}

	s, _ := joiner.StatusOf(f.Policy, o)
	from := f.runningRelease(s)
	next := startcheck.Program{Path: h.Etcd().EtcdPath(), Version: o.EtcdVersion, Release: o.EtcdRelease}
	var warnings []string
	for _, p := range startcheck.Of(t.Unit, conf).CheckRoute(ctx, startcheck.Program{Version: from.Version, Release: from}, next) {
		endsDefaultV2 := p.Flag == startcheck.V2Flag && from.Minor < etcdbin.OldestUpgradable.Minor
		if p.IsFatal() || (endsDefaultV2 && usesV2(s.Cluster, o.Disk)) {
			o.Preflight.Unstartable = append(o.Preflight.Unstartable, joiner.Fault{What: cmp.Or(p.Place, "etcd"), Wrong: p.Text})
		} else {
			warnings = append(warnings, "; warning: "+p.String())
		}
	}

	plan := joiner.DecideUpgrade(f.Policy, o)
	if warning, outdated := etcdbin.OutdatedMember(s.Cluster); outdated {
		plan.Text += "; warning: " + warning.Text + ": " + warning.Hint.String()
	}

	if plan.Reason != joiner.UpgradeReady {
		return plan, nil
	}

	for _, warning := range h.Patroni().RestartWarnings(ctx) {
		warnings = append(warnings, "; warning: "+warning.String())
	}

	plan.Text += strings.Join(warnings, "")
	if !o.EtcdRelease.SkipsOldEntries() && crashesOnLog(f.Policy, o.EtcdVersion) {
		plan = joiner.Plan{
			Step:   joiner.StepRefuse,
			Reason: joiner.VersionSkew,
			Exit:   joiner.ExitNeedsHuman,
			Text:   oldEntriesText(o.EtcdVersion),
			Hint:   manualSnapshotHint(o.EtcdVersion),
		}
	}

	if to := o.EtcdVersion; to.Minor >= etcdbin.Oldest.Minor && h.Settings().CheckPackages() == nil {
		command := advice.Of("on all hosts, and run on one: `elastic-etcd upgrade --to=%s`", to).On(advice.EachHost)
		if !h.Settings().CanSign() {
			command = advice.Of("on each host, and run there: `elastic-etcd upgrade --this-host --to=%s`", to).On(advice.ThoseHosts)
		}
		plan = *plan.WithHint(advice.Of("install the package %s %s; or by hand: %s",
			etcdbin.PackageName(to), command, plan.Advice()))
	}

	return plan, nil
}

// usesV2 reports whether the cluster has keys or users of the v2 API, according to a member or to this host's data.
func usesV2(c joiner.Cluster, own joiner.Disk) bool {
	return len(c.V2.Keys) > 0 || c.V2.Auth || len(own.V2.Keys) > 0 || own.V2.Auth
}
