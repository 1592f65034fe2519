package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// GeneratorLink is where the generator is installed on a host without the elastic-etcd package. It is below /etc, because
// /usr is read-only on Flatcar and Fedora CoreOS.
const GeneratorLink = "/etc/systemd/system-generators/" + generator.Name

// CheckWiring returns a finding if the configured unit is missing, or would start etcd without
// elastic-etcd or without its settings.
func (t *Target) CheckWiring(conf *conffile.Config) []conffile.Finding {
	switch {
	case t.Manager == nil: // systemd does not run
		return nil
	case t.Unit.Masked:
		return []conffile.Finding{conffile.Finding{}.Saying(advice.Of("%s is masked: to use it, run `systemctl unmask %s`", conf.Unit, conf.Unit))}
	case !t.Unit.Loaded:
		return []conffile.Finding{conffile.Finding{}.Saying(advice.Of("unit %s not found: install a package of etcd, "+
			"such as elastic-etcd-etcd-3.7, and run `elastic-etcd setup --unit-only`; "+
			"or install the distribution's etcd; or set ELASTIC_ETCD_UNIT=NAME.service to the unit that starts it",
			conf.Unit))}
	case !t.RunsApply() && t.Unit.HasDropIn(generator.HookConfigName):
		return []conffile.Finding{conffile.Finding{}.Saying(advice.Of("the generator adds no apply to %s, because "+
			"a script there seems to run it, but no start has shown that. If the script does, start the unit. "+
			"Otherwise set ELASTIC_ETCD_ENDPOINTS to the members' client URLs, and run `systemctl daemon-reload`",
			conf.Unit))}
	case !t.RunsApply():
		if p := selinux.Unexecutable(selinux.Host{Root: conf.Root}, GeneratorLink); p != nil {
			return []conffile.Finding{{Text: conf.Unit + " does not call elastic-etcd: " + p.String() + " && systemctl daemon-reload"}}
		}
		return []conffile.Finding{conffile.Finding{}.Saying(advice.Of("%s does not call elastic-etcd yet: run `systemctl daemon-reload`",
			conf.Unit))}
	}

	return slices.Concat(t.loadFindings(conf), t.prefixFindings(), t.OneshotFindings(conf.HookOneshot()))
}

// OneshotFindings reports a oneshot with the hook whose decision etcd may not wait for. oneshot may be "".
func (t *Target) OneshotFindings(oneshot string) (all []conffile.Finding) {
	if !slices.Contains(t.Unit.Needs, oneshot) {
		return nil
	}

	if !slices.Contains(t.Unit.After, oneshot) {
		all = append(all, conffile.Finding{Place: t.Name,
			Text: "it starts etcd without waiting for its hook, so etcd may bootstrap a cluster of its own: add After=" + oneshot})
	}
	if u, _ := t.Manager.Unit(context.Background(), oneshot); u.RemainsAfterExit {
		all = append(all, conffile.Finding{Place: oneshot, Warning: true,
			Text: "it decides only the first start after a boot, so recover, restore and repair cannot start etcd: " +
				"remove RemainAfterExit="})
	}
	if !slices.Contains(t.Unit.Requires, oneshot) {
		all = append(all, conffile.Finding{Place: t.Name, Warning: true,
			Text: "it only wants its hook, so etcd starts on its data even if elastic-etcd refuses that: " +
				"write Requires=" + oneshot})
	}
	return all
}

// prefixFindings reports a hook whose prefix is not +.
func (t *Target) prefixFindings() (all []conffile.Finding) {
	if t.Unit.IgnoresRefusal {
		all = append(all, conffile.Finding{Place: t.Name, Warning: true,
			Text: "its hook has the prefix -, so etcd starts on its data even if elastic-etcd refuses that: " +
				"write only +"})
	}
	if t.Unit.DecidesAsUser {
		all = append(all, conffile.Finding{Place: t.Name,
			Text: "its hook runs as the unit's user, who cannot configure the unit: put + before the path of elastic-etcd"})
	}
	return all
}

// CheckIgnored warns that the configuration's ETCD_* variables are ignored, if etcd reads only its own configuration file.
func (st *Start) CheckIgnored(conf *conffile.Config) []conffile.Finding {
	if st.Etcd.File == "" {
		return nil
	}

	var all []conffile.Finding
	for _, l := range conf.EtcdLines() {
		if l.Name != "ETCD_CONFIG_FILE" {
			all = append(all, conffile.Finding{
				Place:   fmt.Sprintf("%s:%d", l.File, l.Line),
				Warning: true,
				Text:    l.Name + " has no effect, because etcd reads only " + st.Etcd.File + ": move the setting there",
			})
		}
	}

	return all
}

// CheckDefaultUnit warns if another unit is configured and etcd.service starts at boot, too.
func (t *Target) CheckDefaultUnit(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	if t.Manager == nil || conf.Unit == generator.DefaultUnit {
		return nil
	}
	u, err := t.Manager.Unit(ctx, generator.DefaultUnit)
	if err != nil {
		return []conffile.Finding{{Text: err.Error(), Warning: true}}
	}
	return checkSecondUnit(u, conf.Unit)
}

// checkSecondUnit warns if u starts an etcd at boot without elastic-etcd. An alias of the
// configured unit causes no warning, because it runs elastic-etcd too.
func checkSecondUnit(u generator.Unit, configured string) []conffile.Finding {
	if !u.Loaded || !u.Enabled || runsApply(u) {
		return nil
	}
	return []conffile.Finding{conffile.Finding{Warning: true}.Saying(
		advice.Of("%s starts at boot, too, but without elastic-etcd, which is configured for %s: "+
			"unless both are meant to run, run `systemctl disable --now %s && sync`", u.Name, configured, u.Name))}
}

// CheckReach returns findings if etcd would not receive the settings that elastic-etcd writes for a bootstrap or a
// join, or if etcd might not reach its peers.
func (st *Start) CheckReach(s settings.Settings) []conffile.Finding {
	return append(st.checkDecision(s), st.checkProxy(s)...)
}

// checkDecision returns a finding if etcd might not receive the settings for a bootstrap or a join, or would not keep
// its data. That is only a warning if the host has data, and so resumes without these settings.
func (st *Start) checkDecision(s settings.Settings) []conffile.Finding {
	decision := s.BootstrapConfig()
	if err := cmp.Or(s.CheckWrapper(), st.Etcd.CheckResume(decision)); err != nil {
		return []conffile.Finding{{Text: err.Error()}}
	}
	if err := s.EtcdConf.CheckFirstStart(decision); err != nil {
		text := "this host could not join again if it lost its data: " + err.Error()
		return []conffile.Finding{{Text: text, Warning: true}}
	}
	return nil
}
