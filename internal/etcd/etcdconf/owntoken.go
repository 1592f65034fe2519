package etcdconf

import (
	"maps"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/unitfile"
)

// OwnClusterToken returns the initial-cluster-token that the operator has set for etcd, or the zero value. Unlike
// Lookup, it also finds a variable that the drop-in of the last decision replaces or unsets.
func (c Config) OwnClusterToken() Value {
	const flag = "initial-cluster-token"
	variable := unitfile.Variable(flag)
	if c.File == "" && slices.ContainsFunc(c.unit.DropIns, hasDecision) {
		c = OfUnit(withOwnVariable(c.unit, variable), c.files.decisionFile)
	}

	token := c.values[flag]
	if c.ExplicitValue(flag) == "" || !launch.Known(token.Text) {
		return Value{}
	}
	if token.From == Variable && unsets(filesWithoutDecision(c.unit), variable) {
		return Value{}
	}
	return token
}

func hasDecision(dropIn string) bool {
	return filepath.Base(dropIn) == generator.DropInName || isCommandDropIn(dropIn)
}

func filesWithoutDecision(u generator.Unit) []string {
	return append([]string{u.File}, filter.Drop(u.DropIns, hasDecision)...)
}

// withOwnVariable returns the unit with a variable as its files set it without the last decision.
func withOwnVariable(u generator.Unit, name string) generator.Unit {
	environment := map[string]string{}
	maps.Copy(environment, u.Environment)
	delete(environment, name)
	if value := readVariables(u.Name, filesWithoutDecision(u))[name]; value != "" {
		environment[name] = value
	}

	u.Environment = environment
	u.Unset = filter.Drop(u.Unset, func(unset string) bool { return unset == name })
	return u
}

// unsets reports whether the UnsetEnvironment= lines in some files of a unit have a variable.
func unsets(files []string, name string) (isUnset bool) {
	for _, file := range files {
		lines, _ := serviceValues(file, "UnsetEnvironment") // a file that cannot be read sets nothing that is reported
		for _, line := range lines {
			isUnset = (isUnset && line != "") || slices.Contains(generator.Split(line), name)
		}
	}
	return isUnset
}
