package etcdconf

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

// Launch is the way from a unit's ExecStart= to etcd.
type Launch int

// The ways.
const (
	NoUnit    Launch = iota
	Direct           // etcd is the program, or follows one such as env or nice
	Shell            // sh -c runs etcd
	Script           // another program, whose arguments are taken for etcd's
	Container        // podman, docker or nerdctl
)

// launchOf returns how a unit starts etcd, and the arguments that etcd gets.
func launchOf(u generator.Unit, p generator.Process) (Launch, []string) {
	words := p.Words
	switch {
	case len(words) == 0:
		return NoUnit, nil
	case u.Engine() != "":
		if image := generator.FromImage(words); len(image) < len(words) {
			return Container, image[1:]
		}
		return Container, nil
	case len(words) == 3 && slices.Contains([]string{"sh", "bash", "dash"}, filepath.Base(words[0])) && words[1] == "-c":
		inShell := generator.Split(os.Expand(words[2], func(name string) string { return p.Environ[name] }))
		if i := slices.IndexFunc(inShell, isEtcd); i >= 0 && u.Program() != words[0] {
			return Shell, inShell[i+1:]
		}
		return Script, nil
	}
	if i := slices.IndexFunc(words, isEtcd); i == 0 || i > 0 && !strings.HasPrefix(words[i-1], "--") {
		return Direct, words[i+1:]
	}
	return Script, words[1:]
}

func isEtcd(word string) bool {
	return !strings.Contains(word, "=") && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(word))
}

// Reaches returns an error unless a decision is known to reach etcd. The error says what to change.
// An etcd with data starts all the same, so this is for hosts that found or join.
func (c Config) Reaches(d joiner.EtcdConfig) error {
	switch {
	case c.File != "" && c.Launch == Container:
		return fmt.Errorf("%s starts etcd in a container with the configuration file %q, which elastic-etcd cannot replace there: write its settings as variables, such as ETCD_NAME=n1, and remove --config-file or ETCD_CONFIG_FILE", c.unit.Name, c.File)
	case c.File != "":
		return c.checkCommand()
	}
	return errors.Join(c.unit.CheckShell(d), c.unit.CheckContainer(d), c.checkCommand())
}
