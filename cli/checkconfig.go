package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/preflight"
)

func checkConfigCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "check-config",
		Usage:     "check the configuration of this host, and change nothing",
		UsageText: "elastic-etcd check-config [-o text|json]",
		Description: `It reads the files in /etc/elastic-etcd and the kernel command line, as the generator does,
and asks systemd about the unit of etcd. It prints a line for each mistake: the place, what is
wrong, and what to do. It sends nothing over the network.

EXAMPLE:
   elastic-etcd check-config && systemctl restart etcd

EXIT CODES:
    0   no mistake, or only warnings
    6   there is no configuration
   78   there are mistakes`,
		Flags:  []cli.Flag{a.formatFlag()},
		Action: a.checkConfig,
	})
}

func (a *app) checkConfig(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := a.wantsJSON()
	if err != nil {
		return err
	}
	h, err := readHostConfig(a.hostRoot)
	if h == nil {
		return exit.With(joiner.ExitNotConfigured, errors.New("this host has no configuration: write /etc/elastic-etcd/elastic-etcd.conf, as in /usr/share/elastic-etcd/elastic-etcd.conf.example"))
	}
	all := h.mistakes(err, known())
	if !slices.ContainsFunc(all, isMistake) {
		all = append(all, checkSettings(ctx, h)...)
	}
	write := h.writeFindings
	if asJSON {
		write = h.writeFindingsJSON
	}
	if err := write(a.stdout, all); err != nil {
		return exit.Unexpected(fmt.Errorf("write the findings: %w", err))
	}
	if slices.ContainsFunc(all, isMistake) {
		return exit.Silently(joiner.ExitNeedsHuman)
	}
	return nil
}

func (h *hostConfig) writeFindings(w io.Writer, all []finding) error {
	var text strings.Builder
	for _, f := range all {
		fmt.Fprintln(&text, f)
	}
	if !slices.ContainsFunc(all, isMistake) {
		fmt.Fprintf(&text, "%s: the configuration of %s is valid\n", cmp.Or(strings.Join(h.files.Files, ", "), "kernel command line"), h.unit)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// shownConfig is the output of -o json.
type shownConfig struct {
	Files    []string       `json:"files"`
	Unit     string         `json:"unit"`
	Findings []shownFinding `json:"findings"`
}

type shownFinding struct {
	Place   string `json:"place"`
	Text    string `json:"text"`
	Warning bool   `json:"warning"`
}

func (h *hostConfig) writeFindingsJSON(w io.Writer, all []finding) error {
	shown := shownConfig{Files: format.NotNull(h.files.Files), Unit: h.unit, Findings: []shownFinding{}}
	for _, f := range all {
		shown.Findings = append(shown.Findings, shownFinding{f.place, f.text, f.warning})
	}
	return format.WriteJSON(w, shown)
}

// mistakes returns the errors of reading the configuration, and the lines that have no
// effect.
func (h *hostConfig) mistakes(err error, known knownNames) []finding {
	var all []finding
	for _, err := range each(err) {
		all = append(all, finding{text: err.Error()})
	}
	return slices.Concat(all, checkNames(h.files.Lines, known.Variables), checkKernel(h.kernel, known.KernelFlags))
}

// checkSettings reads the configuration as the next start of etcd does, without the environment
// and the flags of this run.
func checkSettings(ctx context.Context, h *hostConfig) []finding {
	t, err := configuredTarget(ctx, h)
	if err != nil {
		return []finding{{text: err.Error()}}
	}
	defer t.close()
	all := slices.Concat(t.checkWiring(h), t.checkDefaultUnit(ctx, h))
	s, err := configuredSettings(h, t)
	if err == nil {
		all = append(all, settingsFindings(s)...)
		var w *host
		if w, err = newHost(s, newReporter(nil)); err == nil { // reads the TLS files
			w.close()
		}
	}
	if err != nil {
		all = append(all, finding{text: h.located(err).Error()})
	}
	return all
}

func configuredSettings(h *hostConfig, t *target) (settings, error) {
	a := &app{hostRoot: h.root}
	flags := a.root().Flags
	for _, f := range flags {
		if err := f.PreParse(); err != nil { // sets the default
			return settings{}, err
		}
	}
	if err := a.useConfig(h, flags); err != nil {
		return settings{}, err
	}
	return a.startSettings(t)
}

// checkWiring reports a unit that would start etcd without elastic-etcd.
func (t *target) checkWiring(h *hostConfig) []finding {
	switch {
	case t.manager == nil: // systemd does not run
		return nil
	case !t.unit.Loaded:
		return []finding{{text: "unit " + h.unit + " not found: install etcd, or set ELASTIC_ETCD_UNIT=NAME.service to the unit that starts it"}}
	case !t.unit.Wired:
		return []finding{{text: h.unit + " does not call elastic-etcd yet: run systemctl daemon-reload"}}
	}
	return nil
}

// checkDefaultUnit asks systemd about etcd.service if another unit is configured.
func (t *target) checkDefaultUnit(ctx context.Context, h *hostConfig) []finding {
	if t.manager == nil || h.unit == generator.DefaultUnit {
		return nil
	}
	u, err := t.manager.Unit(ctx, generator.DefaultUnit)
	if err != nil {
		return []finding{{text: err.Error(), warning: true}}
	}
	return startsBeside(u, h.unit)
}

// startsBeside warns of a unit that starts an etcd without elastic-etcd at boot. If it is
// another name of the configured one, it is wired.
func startsBeside(u generator.Unit, configured string) []finding {
	if !u.Loaded || !u.Enabled || u.Wired {
		return nil
	}
	return []finding{{warning: true, text: fmt.Sprintf("%s starts at boot, too, and without elastic-etcd, which configures %s: unless both are meant to run, run systemctl disable --now %s", u.Name, configured, u.Name)}}
}

// settingsFindings returns what is wrong with the settings besides their form.
func settingsFindings(s settings) []finding {
	var all []finding
	if s.sources.founding.flag == "" && len(s.sources.hints) == 0 && len(s.endpoints) == 0 {
		all = append(all, finding{text: "no setting says where the cluster is: set ELASTIC_ETCD_DISCOVERY=URL, which elastic-etcd discovery new prints"})
	}
	if s.policy.Defaulted {
		all = append(all, finding{text: "this host has no peer URL for the other hosts: set ETCD_INITIAL_ADVERTISE_PEER_URLS=http://ADDRESS:2380", warning: true})
	}
	faults, _ := preflight.Certificate(s.own, s.policy.PeerURLs, time.Now())
	for _, fault := range faults {
		all = append(all, finding{place: fault.What, text: fault.Wrong})
	}
	return all
}
