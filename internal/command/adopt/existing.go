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

// Again returns the report for a host that has a configuration. That is an error unless adopt wrote
// it, and it has the given flags: a configuration is never overwritten.
func Again(conf *conffile.Config, given Flags) (Report, error) {
	text, _ := boundedfile.Read(filepath.Join(conf.Root, confwrite.Path))
	if !confwrite.WrittenBy(command, string(text), environ.OfFlag("endpoints")+"=", environ.OfFlag("cluster-size")+"=") {
		return Report{}, exit.Refused(fmt.Errorf("this host has a configuration already (%s), which adopt does not overwrite: check it with elastic-etcd check-config, or move it away", sourceOf(conf)))
	}
	if lines := lacking(conf.Variables(), given); len(lines) > 0 {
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

// lacking returns the lines that a configuration would need to have these flags.
func lacking(has environ.Vars, given Flags) (lines []string) {
	for _, flag := range given.Names() {
		want := confwrite.Variable{Name: environ.OfFlag(flag), Value: given[flag]}
		got := has.Get(want.Name)
		if flag == "endpoints" { // adopt has added those of the members
			want.Value = strings.Join(union(settings.SplitList(got), settings.SplitList(want.Value)), ",")
		}
		if got != want.Value {
			lines = append(lines, want.String())
		}
	}
	return lines
}

// union returns the items of the lists in their order, each once.
func union(lists ...[]string) (all []string) {
	for _, item := range slices.Concat(lists...) {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}
