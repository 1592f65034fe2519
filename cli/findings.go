package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/unitfile"
)

// finding is a line that check-config prints.
type finding struct {
	place   string // "file:line", a file, or ""
	text    string // what is wrong, and what to do
	warning bool   // it may be right
	typo    bool   // a known name is near
}

func (f finding) String() string {
	text := f.text
	if f.warning {
		text = "warning: " + text
	}
	if f.place != "" {
		text = f.place + ": " + text
	}
	return format.Printable(text)
}

func isMistake(f finding) bool { return !f.warning }

// misleads reports a line that does not do what the administrator wanted.
func misleads(f finding) bool { return isMistake(f) || f.typo }

// placeholderValue matches what the examples leave to the administrator.
var placeholderValue = regexp.MustCompile(`@[A-Z][A-Z0-9_]*@`)

// checkNames reports lines that set an unknown variable, or a placeholder.
func checkNames(lines []generator.Assignment) []finding {
	ours, etcds := variables(), generator.EtcdVariables()
	var all []finding
	for _, l := range lines {
		own := strings.HasPrefix(l.Name, environ.Prefix)
		f := finding{place: placeOf(l)}
		switch mark := placeholderValue.FindString(l.Value); {
		case own && !slices.Contains(ours, l.Name):
			f.text = l.Name + " is not a variable of elastic-etcd" + format.Suggestion(environ.Prefix, l.Name, ours)
		case !own && !slices.Contains(etcds, l.Name):
			near := format.Suggestion("ETCD_", l.Name, etcds)
			f.text, f.warning, f.typo = l.Name+" is not a variable of etcd 2.3 to 3.7"+near, true, near != ""
		case mark != "":
			f.text = fmt.Sprintf("%s has the placeholder %s: fill in the value", l.Name, mark)
		default:
			continue
		}
		all = append(all, f)
	}
	return all
}

// showTypos prints the variables of the environment that have no effect, because their name
// is almost one of elastic-etcd. Those of the host's own files were printed with their place.
func (a *app) showTypos(h *hostConfig) {
	known := sync.OnceValue(variables) // most environments set none
	for _, kv := range a.env {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, environ.Prefix) || slices.Contains(known(), name) || h.sets(name) {
			continue
		}
		if near := format.Suggestion(environ.Prefix, name, known()); near != "" {
			fmt.Fprintf(a.stderr, "elastic-etcd: environment: %s is not a variable of elastic-etcd%s\n", format.Printable(name), near)
		}
	}
}

// sets reports whether the files set a variable.
func (h *hostConfig) sets(name string) bool {
	return h != nil && slices.ContainsFunc(h.files.Lines, func(l generator.Assignment) bool { return l.Name == name })
}

// checkKernel reports options of the kernel command line that are no flags.
func checkKernel(k generator.Cmdline) []finding {
	known := flagNames(slices.Concat((&app{}).decisionFlags(), (&app{}).loggingFlags(), (&app{}).applyCommand().Flags))
	var all []finding
	for _, flag := range k.Flags {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		if !slices.Contains(known, name) {
			all = append(all, finding{place: "/proc/cmdline", text: "elastic_etcd." + name + " is not a flag of elastic-etcd" + format.Suggestion("", name, known)})
		}
	}
	return all
}

func placeOf(l generator.Assignment) string { return fmt.Sprintf("%s:%d", l.File, l.Line) }

// flagOrVariable matches the name of a setting in a message.
var flagOrVariable = regexp.MustCompile(`(?:^|[\s"(])(?:--?([a-z][a-z0-9-]*)|(ELASTIC_ETCD_[A-Z0-9_]+))`)

// ownSetting matches a setting of elastic-etcd in a hint, which has one dash. With two, it is a
// flag of etcd or of a command to type, such as etcdctl's --endpoints.
var ownSetting = regexp.MustCompile(`(?:^|[\s(])-([a-z][a-z0-9-]+)`)

// inFile adds to a hint the names that its flags have in the configuration of a host.
func inFile(hint string) string {
	var names []string
	known := variables()
	for _, m := range ownSetting.FindAllStringSubmatch(hint, -1) {
		name := environ.Prefix + environ.Capitals(m[1])
		if slices.Contains(known, name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return hint
	}
	return fmt.Sprintf("%s (in /etc/elastic-etcd/elastic-etcd.conf: %s)", hint, strings.Join(names, ", "))
}

// place returns the line of the configuration that a message is about, or "".
func (h *hostConfig) place(text string) string {
	for _, m := range flagOrVariable.FindAllStringSubmatch(text, -1) {
		name := cmp.Or(m[2], environ.Prefix+environ.Capitals(m[1]))
		flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, environ.Prefix), "_", "-"))
		if h.typed != nil && h.typed(flag) {
			continue
		}
		for _, l := range slices.Backward(h.files.Lines) { // the last one counts
			if l.Name == name || l.Name == unitfile.Variable(flag) {
				return placeOf(l)
			}
		}
	}
	return ""
}

// located adds file and line to a usage error that is about the configuration.
func (h *hostConfig) located(err error) error {
	var f *exit.Error
	if err == nil || errors.As(err, &f) && (f.Code != exit.CodeUsage || f.Err == nil) {
		return err
	}
	if f == nil {
		f = usage(err)
	}
	if place := h.place(f.Error()); place != "" {
		return exit.With(f.Code, fmt.Errorf("%s: %w", place, f.Err))
	}
	return f
}
