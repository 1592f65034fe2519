package conffile

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
)

// LosesSettings reports whether systemd would drop settings, because it cannot read or parse a file.
func (c *Config) LosesSettings() bool { return c.files.Lost }

// essentialVariable matches the variables without which etcd falls back to http://localhost.
var essentialVariable = regexp.MustCompile(`^(?:ELASTIC_)?(ETCD_(?:SECRET_FILE|HOSTS|ADDRESS|\w+_URLS|(?:PEER_)?CERT_FILE))$`)

// CheckListed returns an error if a unit calls elastic-etcd without loading the configuration files, and does not set
// the essential variables in another way. An empty EnvironmentFile= in a later drop-in has that effect.
func (c *Config) CheckListed(u generator.Unit) error {
	if !c.installed || !isApplyWithoutSettings(u.Decision) {
		return nil
	}
	p := u.Process()
	files := c.AddTo(generator.Unit{}).EnvironmentFiles
	if slices.ContainsFunc(slices.Collect(maps.Values(p.Files)), func(file string) bool { return slices.Contains(files, file) }) {
		return nil
	}
	for _, l := range c.files.Lines {
		name := essentialVariable.FindStringSubmatch(l.Name)
		if name != nil && l.Value != "" && p.Environ[name[1]] == "" && p.Environ["ELASTIC_"+name[1]] == "" {
			return fmt.Errorf("%s does not read %s, so etcd would start without %s: run systemctl daemon-reload, "+
				"and if that does not help, add EnvironmentFile=%[2]s at the end of [Service] with systemctl edit %[1]s",
				u.Name, l.File, l.Name)
		}
	}
	return nil
}

// isApplyWithoutSettings reports whether a command is elastic-etcd apply with no setting on its command line, so that all
// its settings come from variables.
func isApplyWithoutSettings(command []string) bool {
	isSetting := func(word string) bool {
		return word != "--gate" && word != "--promotes" && !strings.HasPrefix(word, "--unit=")
	}
	return len(command) > 1 && command[1] == "apply" && !slices.ContainsFunc(command[2:], isSetting)
}
