package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/start"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// formatYAML prints etcd's configuration file with the decision merged in.
const formatYAML unitfile.Format = "yaml"

// Output is the start.Destination with which elastic-etcd without a command prints etcd's configuration.
type Output struct {
	Unit        *etcdunit.Start // the settings from etcd's configuration file, for formatYAML
	Printer     output.Printer
	Requirement *Requirement

	format  unitfile.Format
	options unitfile.Options
	env     environ.Vars // etcd is assumed to inherit it
}

// ParseOutput returns the output that the flags -o, --export, --requires and --config-file select.
func ParseOutput(name string, export bool, requires, etcdFile string, env environ.Vars) (Output, error) {
	if unitfile.Format(name) == formatYAML {
		return Output{Unit: etcdunit.OfFile(cmp.Or(etcdFile, env.Get("ETCD_CONFIG_FILE"))).Next(), format: formatYAML, env: env}, nil
	}

	parsed, err := unitfile.ParseFormat(name)
	switch {
	case err != nil:
		return Output{}, exit.Usagef("-o: %w, %s", err, formatYAML)
	case etcdFile != "":
		return Output{}, exit.Usagef("etcd ignores flags and variables when it is started with --config-file: " +
			"pass -o yaml, and start etcd with the file that this prints")
	case requires != "yes" && requires != "no":
		return Output{}, exit.Usagef("--requires=%s is not yes or no", requires)
	}

	options := unitfile.Options{Export: export, Requires: requires == "yes"}
	return Output{Unit: etcdunit.OfFile("").Next(), format: parsed, options: options, env: env}, nil
}

// unitsOfOneMember are the documented oneshot, and the names that distributions give to etcd's unit.
var unitsOfOneMember = []string{"elastic-etcd.service", generator.DefaultUnit, "etcd2.service", "etcd-member.service"}

// LastPrintedStart returns the record of the last start that was printed in ownUnit, the unit of this process. Only
// unitsOfOneMember keep one, because another unit, such as that of a CI runner, may start any number of clusters.
func LastPrintedStart(s settings.Settings, ownUnit string) statedir.LastStart {
	if !slices.Contains(unitsOfOneMember, ownUnit) {
		return statedir.LastStart{}
	}
	return statedir.ReadLastStart(statedir.HistoryDir(s.HistoryDir), ownUnit, s.Policy)
}

// CheckWritable implements start.Destination.
func (o Output) CheckWritable(settings.Settings) error { return o.Printer.CheckReader() }

// CheckProxy implements start.Destination.
func (o Output) CheckProxy(ctx context.Context, s settings.Settings, peerURLs []string) (isGuess bool, err error) {
	isGuess = s.PeerProxy != proxyenv.Yes // the script may export NO_PROXY before it starts etcd
	return isGuess, o.checkProxy(ctx, s.PeerProxy, peerURLs)
}

// Deliver implements start.Destination.
func (o Output) Deliver(ctx context.Context, h *host.Host, d start.Decision) error {
	o.Unit.Etcd.Release = d.Observation.EtcdRelease
	text, err := o.render(*d.Plan.Config)
	if err != nil {
		return exit.Refused(err)
	}

	facts := h.Settings().ProxyFacts(d.Observation, *d.Plan.Config)
	text = append(text, o.noProxyLines(ctx, facts, h.Log())...)
	return o.Printer.Deliver("the configuration", output.Verbatim(o.Requirement.Rest(text)))
}

func (o Output) render(c joiner.EtcdConfig) ([]byte, error) {
	nested := o.format == unitfile.JSON && len(c.More) > 0 // etcd's configuration file nests the TLS settings in sections
	if o.format != formatYAML && !nested {
		return unitfile.Render(o.format, c, o.options)
	}
	if _, err := unitfile.Render(unitfile.JSON, c, o.options); err != nil { // reject the same values as the other formats
		return nil, err
	}
	if nested {
		return o.Unit.Etcd.MergedJSON(c)
	}
	return o.Unit.Etcd.Merged(c)
}

// Check fails before anything is changed if the configuration could not be printed, or if the
// environment would override it.
func (o Output) Check(s settings.Settings) error {
	if _, err := o.render(s.BootstrapConfig()); err != nil {
		return exit.With(exit.CodeUsage, err)
	}
	if err := unitfile.Conflicts(o.format, o.env, s.BootstrapConfig()); err != nil {
		return exit.Refused(err)
	}
	return nil
}

// noProxyLines returns the lines to add to the output so that etcd bypasses the proxy that is set in
// this process's environment. If the output format cannot set a variable, it logs a warning instead.
func (o Output) noProxyLines(ctx context.Context, facts proxyenv.Facts, log *logrus.Logger) []byte {
	f := o.withOwnProxy(ctx, facts)
	value := f.NoProxy()
	if value == "" {
		return nil
	}

	lines, err := unitfile.RenderNoProxy(o.format, value, o.options)
	if err != nil {
		effect := "would connect to future members through the proxy that is set in this environment"
		if proxied := f.Vars.Proxied(slices.Concat(f.Gateway, f.Peers)); len(proxied) > 0 {
			effect = fmt.Sprintf("would connect to %s through %s", proxied[0], f.Vars.Describe(proxied[0]))
		}
		log.Warnf("etcd %s, and %v. Unless the proxy is meant for etcd (--peer-proxy=yes), run this before etcd: "+
			"export NO_PROXY=%s", effect, err, format.ShellWord(value))
	}

	return lines
}

// withOwnProxy completes f for an etcd that inherits the environment of this process.
func (o Output) withOwnProxy(ctx context.Context, f proxyenv.Facts) proxyenv.Facts {
	f.Vars = proxyenv.Read(o.env.Get)
	f.Shared = o.format == unitfile.DropIn // the unit may need the proxy to pull an image
	f.Verdict = f.Probe(ctx)
	return f
}

// checkProxy returns an error if an etcd with this environment and this output would dial running members through a
// proxy that does not reach them.
func (o Output) checkProxy(ctx context.Context, mode proxyenv.Mode, peerURLs []string) error {
	f := o.withOwnProxy(ctx, proxyenv.Facts{Mode: mode, Peers: peerURLs})
	vars := f.Vars
	if _, err := unitfile.RenderNoProxy(o.format, f.NoProxy(), o.options); err == nil {
		vars.NoProxy = cmp.Or(f.NoProxy(), vars.NoProxy)
	}

	if proxyenv.Probe(ctx, vars, peerURLs, true) != proxyenv.Broken {
		return nil
	}

	f.Mode = proxyenv.No
	f.Shared = true // the advice keeps the proxy for a discovery service
	target := vars.Proxied(peerURLs)[0]
	return fmt.Errorf("etcd would dial %s through %s, but that proxy cannot connect to it: run this before elastic-etcd and etcd: export NO_PROXY=%s",
		target, vars.Describe(target), format.ShellWord(f.NoProxy()))
}
