package adopt

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// ReportExisting handles a host that already has a configuration. It returns a report if that configuration was written by adopt
// and matches the given flags. Otherwise it returns an error, because a configuration is never overwritten.
func ReportExisting(conf *conffile.Config, given Flags) (Report, error) {
	text, _ := boundedfile.Read(filepath.Join(conf.Root, confwrite.Path))
	if !confwrite.WrittenBy(command, string(text), environ.OfFlag("endpoints")+"=", environ.OfFlag("cluster-size")+"=") {
		return Report{}, exit.Refused(fmt.Errorf("this host has a configuration already (%s), which adopt does not overwrite: check it with elastic-etcd check-config, or move it away", sourceOf(conf)))
	}
	if lines := missingLines(conf.Variables(), given); len(lines) > 0 {
		return Report{}, exit.Refused(fmt.Errorf("this host was adopted with other settings, which adopt does not overwrite: set %s in %s, and run systemctl daemon-reload", strings.Join(lines, " and "), confwrite.Path))
	}
	return Report{State: Unchanged, Unit: conf.Unit, File: confwrite.Path, Text: string(text), Undo: confwrite.Undo(conf.Unit, string(text))}, nil
}

func sourceOf(conf *conffile.Config) string {
	if len(conf.Files()) == 0 {
		return "on the kernel command line"
	}
	return strings.Join(conf.Files(), ", ")
}

// missingLines returns the lines that the configuration would need in order to match the given flags.
func missingLines(vars environ.Vars, given Flags) (lines []string) {
	for _, flag := range given.Names() {
		want := confwrite.Variable{Name: environ.OfFlag(flag), Value: given[flag]}
		got := vars.Get(want.Name)
		if flag == "endpoints" { // the stored value also contains the members' endpoints, which adopt added
			want.Value = strings.Join(union(settings.SplitList(got), settings.SplitList(want.Value)), ",")
		}
		if got != want.Value {
			lines = append(lines, want.String())
		}
	}
	return lines
}

// union concatenates the lists, and drops duplicates.
func union(lists ...[]string) (all []string) {
	for _, item := range slices.Concat(lists...) {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}
