package conffile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Finding is a mistake in the configuration, or a warning about it.
type Finding struct {
	Place   string // "file:line", a file, or ""
	Text    string // what is wrong, and what to do
	Warning bool   // the setting may be intended
	typo    bool   // the name is close to a known one
	// Firewall is nil unless the finding is that a firewall may block etcd's ports.
	Firewall *FirewallRemedy

	commands advice.Packed
}

// FirewallRemedy says how to open etcd's ports, for a program such as the Ansible role.
type FirewallRemedy struct {
	Command string   `json:"command"` // a line for the shell, or "" if only Denials block the ports
	Denials []string `json:"denials"` // the administrator's own rules, which Command leaves in place
}

// Saying returns the finding with a text that contains commands.
func (f Finding) Saying(text advice.Advice) Finding {
	f.Text, f.commands = text.Pack()
	return f
}

// Advice is Text with its commands.
func (f Finding) Advice() advice.Advice { return f.commands.For(f.Text) }

// String returns the finding on one line.
func (f Finding) String() string {
	text := f.Text
	if f.Warning {
		text = "warning: " + text
	}
	if f.Place != "" {
		text = f.Place + ": " + text
	}
	return format.Printable(text)
}

// IsMistake reports whether a finding is more than a warning.
func IsMistake(f Finding) bool { return !f.Warning }

// IsMistakeOrTypo reports whether a finding is about a line that does not do what the administrator
// intended: a mistake, or a likely typo.
func IsMistakeOrTypo(f Finding) bool { return IsMistake(f) || f.typo }

// placeholderValue matches the placeholders that the administrator has to fill in in the examples.
var placeholderValue = regexp.MustCompile(`@[A-Z][A-Z0-9_]*@`)

// checkNames reports lines that set an unknown variable, or a placeholder.
func checkNames(lines []generator.Assignment, ours []string) []Finding {
	etcds := generator.EtcdVariables()
	var all []Finding
	for _, l := range lines {
		own := strings.HasPrefix(l.Name, environ.Prefix)
		f := Finding{Place: locationOf(l)}
		switch mark := placeholderValue.FindString(l.Value); {
		case own && !slices.Contains(ours, l.Name):
			f.Text = l.Name + " is not a variable of elastic-etcd" + format.Suggestion(environ.Prefix, l.Name, ours)
		case !own && !slices.Contains(etcds, l.Name) && !environ.IsConnectionSetting(l.Name):
			near := format.Suggestion("ETCD_", l.Name, etcds)
			f.Text = l.Name + " is not a variable of etcd 2.3 to " + joiner.NewestVersion().String() + near
			f.Warning = true
			f.typo = near != ""
		case mark != "":
			f.Text = fmt.Sprintf("%s still contains the placeholder %s: fill in the real value", l.Name, mark)
		default:
			continue
		}
		all = append(all, f)
	}

	return all
}

// sets reports whether the files set a variable.
func (c *Config) sets(name string) bool {
	isOf := func(l generator.Assignment) bool { return l.Name == name && !environ.IsEmptySwitch(name, l.Value) }
	return c != nil && slices.ContainsFunc(c.files.Lines, isOf)
}

// checkKernel reports options on the kernel command line that are not flags of elastic-etcd.
func checkKernel(k generator.Cmdline, known []string) []Finding {
	var all []Finding
	for _, flag := range k.Flags {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		if !slices.Contains(known, name) {
			all = append(all, Finding{Place: "/proc/cmdline", Text: "elastic_etcd." + name + " is not a flag of elastic-etcd" + format.Suggestion("", name, known)})
		}
	}
	return all
}

func locationOf(l generator.Assignment) string { return fmt.Sprintf("%s:%d", l.File, l.Line) }

// Names lists the valid names of elastic-etcd's settings.
type Names struct {
	Variables []string
	// KernelFlags are the flags that the kernel command line may set.
	KernelFlags []string
}

// Typos returns a message for each environment variable that has no effect because it is a misspelling of a variable of
// elastic-etcd. It leaves out the variables that c sets, because those are reported with their file and line. c may be
// nil. Most environments have no candidates, so the function known, which lists the valid names, is only called on
// demand.
func Typos(env environ.Vars, c *Config, known func() []string) (messages []string) {
	known = sync.OnceValue(known)
	for _, kv := range env {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, environ.Prefix) || slices.Contains(known(), name) || c.sets(name) {
			continue
		}
		if near := format.Suggestion(environ.Prefix, name, known()); near != "" {
			messages = append(messages, "environment: "+name+" is not a variable of elastic-etcd"+near)
		}
	}
	return messages
}

// location returns the line of the configuration that sets one of the flags, or "".
func (c *Config) location(flags []string) string {
	for _, flag := range flags {
		if slices.Contains(c.Overridden, flag) {
			continue
		}
		for _, l := range slices.Backward(c.files.Lines) { // the last assignment wins
			isOfFlag := l.Name == environ.OfFlag(flag) || l.Name == unitfile.Variable(flag)
			if isOfFlag && !environ.IsEmptySwitch(l.Name, l.Value) {
				return locationOf(l)
			}
		}
	}
	return ""
}

// Locate adds file and line to an error about a value that comes from the configuration.
func (c *Config) Locate(err error) error {
	if wrong, is := errors.AsType[*exit.Error](err); is {
		if place := c.location(wrong.Flags); place != "" {
			return exit.With(wrong.Code, fmt.Errorf("%s: %w", place, wrong.Err)).WithHint(wrong.Hint)
		}
	}
	return err
}

// Mistakes returns a finding for each of the errors that Read joined into err, and for each setting that has no effect.
func (c *Config) Mistakes(err error, known Names) []Finding {
	var all []Finding
	for _, err := range unjoin(err) {
		all = append(all, Finding{Text: err.Error()})
	}
	return slices.Concat(all, SyntaxFindings(c.files.Slips), checkNames(c.files.Lines, known.Variables), checkKernel(c.kernel, known.KernelFlags))
}

// SyntaxFindings returns a finding for each syntax error. A line that only might be wrong results in a warning.
func SyntaxFindings(slips []generator.Slip) []Finding {
	var all []Finding
	for _, s := range slips {
		all = append(all, Finding{Place: fmt.Sprintf("%s:%d", s.File, s.Line), Text: s.Name + " " + s.Why, Warning: s.Doubtful})
	}
	return all
}

// LineAt adds the line number to the location of an etcd setting, if that location is a file of this configuration.
func (c *Config) LineAt(place, flag string) string {
	if line := c.location([]string{flag}); strings.HasPrefix(line, place+":") {
		return line
	}
	return place
}

// ReportJSON is the output of check-config -o json.
type ReportJSON struct {
	Files    []string      `json:"files"`
	Unit     string        `json:"unit"`
	Findings []FindingJSON `json:"findings"`
}

// FindingJSON is a Finding in a ReportJSON.
type FindingJSON struct {
	Place    string          `json:"place"`
	Text     advice.Advice   `json:"text"`
	Warning  bool            `json:"warning"`
	Firewall *FirewallRemedy `json:"firewall,omitempty"`
}

// FindingsJSON returns the findings as a ReportJSON.
func (c *Config) FindingsJSON(all []Finding) ReportJSON {
	shown := ReportJSON{Files: format.NotNull(c.files.Files), Unit: c.Unit, Findings: []FindingJSON{}}
	for _, f := range all {
		shown.Findings = append(shown.Findings, FindingJSON{f.Place, f.Advice(), f.Warning, f.Firewall})
	}
	return shown
}
