package clientcheck

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// setting is a value of Patroni's configuration. The zero value is a setting that is absent.
type setting struct {
	yaml.Node
	place string // FILE:LINE, or the name of a variable
	// nullPlace is set instead of place if the key has no value, and Patroni gets None for it.
	nullPlace string
}

func (s setting) isSet() bool { return s.place != "" }

// emptyPlace returns the place of a key that has no value or an empty one, and otherwise "".
func (s setting) emptyPlace() string {
	if s.Value != "" {
		return ""
	}
	return cmp.Or(s.place, s.nullPlace)
}

// isText reports whether Patroni gets a string. It reads YAML 1.1, in which words such as yes and off are booleans.
func (s setting) isText() bool {
	isBoolean := s.Style == 0 && slices.Contains([]string{"yes", "no", "on", "off"}, strings.ToLower(s.Value))
	return s.Kind == yaml.ScalarNode && s.ShortTag() == "!!str" && !isBoolean
}

// isTrue evaluates a setting as Python does, for which even the string "false" is true.
func (s setting) isTrue() bool {
	isFalse := !s.isText() && slices.Contains([]string{"false", "no", "off", "0"}, strings.ToLower(s.Value))
	return s.Value != "" && !isFalse
}

// config has the top level of Patroni's configuration and its sections, by names such as scope, etcd3 and etcd3.hosts.
type config map[string]setting

// sections are the ones that the check looks into. To expand all would let aliases multiply the size of a file.
var sections = []string{"citus", "etcd", "etcd3", "postgresql"}

// readConfig reads a file or a directory, and then the variables, which take precedence. If it cannot read or parse a
// file, it returns only a finding. If only Patroni's parser is expected to fail, it returns both the configuration and
// a finding.
func readConfig(o Options) (config, *Finding, error) {
	c, files := config{}, []string{o.Path}
	info, err := os.Stat(o.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, exit.Usagef("%q does not exist: pass the file or directory that Patroni is started with", o.Path)
	case err == nil && info.IsDir():
		if files, err = o.yamlFiles(); err != nil {
			return nil, o.unreadable(o.Path, err), nil
		}
	}

	var syntax *Finding
	for _, file := range files {
		text, err := o.read(file)
		if err != nil {
			return nil, o.unreadable(file, err), nil
		}
		if !utf8.Valid(text) { // our parser reads UTF-16, but Patroni does not
			return nil, &Finding{badConfig, file, "the file is not in UTF-8", advice.Of("save it as UTF-8")}, nil
		}
		var doc yaml.Node
		if err := yaml.Unmarshal(text, &doc); err != nil || len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
			return nil, notYAML(file, err), nil
		}
		syntax = cmp.Or(syntax, checkSyntax(file, text))
		c.merge(file, "", doc.Content[0], false)
	}

	c.mergeVariables(o)
	return c, syntax, nil
}

// read reads a file with the permissions of Patroni's user.
func (o Options) read(file string) ([]byte, error) {
	boundedfile.ReadAs(file, o.account.Do)
	return boundedfile.Read(file)
}

func (o Options) yamlFiles() (files []string, err error) {
	var all []os.DirEntry
	err = o.account.Do(func() (err error) { all, err = os.ReadDir(o.Path); return err })
	for _, entry := range all {
		if ext := filepath.Ext(entry.Name()); !entry.IsDir() && (ext == ".yml" || ext == ".yaml") {
			files = append(files, filepath.Join(o.Path, entry.Name()))
		}
	}
	return files, err
}

// notYAML takes only the line from the parser's error, because the rest may quote a password.
func notYAML(file string, err error) *Finding {
	var line int
	if n, _ := fmt.Sscanf(fmt.Sprint(err), "yaml: line %d:", &line); n == 1 {
		file = fmt.Sprintf("%s:%d", file, line)
	}
	return &Finding{badConfig, file, "this is not a valid YAML mapping", advice.Of("indent with spaces, " +
		"and quote values that begin with a special character")}
}

// merge applies a mapping as Patroni does: sections are merged, and a null removes what an earlier file has set.
// A new section is taken as it is, with its nulls.
func (c config) merge(file, prefix string, mapping *yaml.Node, isNewSection bool) {
	own := config{}
	own.inherit(file, mapping, map[*yaml.Node]bool{})

	for key, s := range own {
		name := prefix + key
		isSection := slices.Contains(sections, name)
		if s.ShortTag() == "!!null" {
			delete(c, name)
			if isSection {
				maps.DeleteFunc(c, func(other string, _ setting) bool { return strings.HasPrefix(other, name+".") })
			}
			if isNewSection {
				c[name] = setting{nullPlace: s.place}
			}
			continue
		}

		isNew := c[name].Kind != yaml.MappingNode
		c[name] = s
		if isSection && s.Kind == yaml.MappingNode {
			c.merge(file, name+".", &s.Node, isNew)
		}
	}
}

// inherit adds the entries that c lacks, from a mapping or a sequence of them, and then from their merge keys. Of two
// equal keys in a mapping, the last one counts, as in Python.
func (c config) inherit(file string, n *yaml.Node, seen map[*yaml.Node]bool) {
	if seen[n] {
		return
	}
	seen[n] = true

	var parents []*yaml.Node
	switch n.Kind {
	case yaml.SequenceNode:
		parents = n.Content
	case yaml.MappingNode:
		for _, pair := range slices.Backward(slices.Collect(slices.Chunk(n.Content, 2))) {
			key, value := pair[0], cmp.Or(pair[1].Alias, pair[1])
			if key.ShortTag() == "!!merge" {
				parents = append(parents, value)
			} else if !c[key.Value].isSet() {
				c[key.Value] = setting{Node: *value, place: fmt.Sprintf("%s:%d", file, key.Line)}
			}
		}
	}

	for _, parent := range parents {
		c.inherit(file, cmp.Or(parent.Alias, parent), seen)
	}
}

// verifyKeys are the settings of a section that change how etcd's certificate is verified.
var verifyKeys = []string{"verify", "verify_hostname", "hostname_checks_common_name"}

// namesOfPatroni5 returns the settings in c that Patroni ignores before 5.0.
func (c config) namesOfPatroni5() []string {
	return filter.Keep(slices.Collect(maps.Keys(c)), func(name string) bool {
		section, key, _ := strings.Cut(name, ".")
		return name == "citus.databases" || (strings.HasPrefix(section, "etcd") && slices.Contains(verifyKeys, key))
	})
}

// dropUnknown removes the settings that a release of Patroni does not know. Whoever uses them without a known version is
// assumed to have one that does.
func (c config) dropUnknown(version string) {
	if major, _, _ := strings.Cut(strings.TrimPrefix(version, "patroni "), "."); slices.Contains([]string{"1", "2", "3", "4"}, major) {
		for _, name := range c.namesOfPatroni5() {
			delete(c, name)
		}
	}
}

func variableOf(name string) string {
	return "PATRONI_" + strings.ToUpper(strings.ReplaceAll(name, ".", "_"))
}

func (c config) mergeVariables(o Options) {
	take := func(names ...string) (found bool) {
		for _, name := range names {
			if value := o.Env.Get(variableOf(name)); value != "" {
				c[name] = setting{Node: variableValue(name, value), place: variableOf(name)}
				found = true
			}
		}
		return found
	}

	take("name", "namespace", "scope", "citus.group", "citus.database", "citus.databases")
	for _, section := range []string{"etcd", "etcd3"} {
		for _, key := range append([]string{"cacert", "cert", "key", "protocol", "port", "use_proxies", "srv_suffix", "srv", "host", "hosts", "url", "proxy"}, verifyKeys...) {
			if name := section + "." + key; take(name) {
				c[section] = setting{Kind: yaml.MappingNode, place: variableOf(name)}
				take(section+".username", section+".password") // Patroni ignores these two unless the section has another variable
			}
		}
	}
}

func variableValue(name, value string) yaml.Node {
	n := yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: value}
	switch _, key, _ := strings.Cut(name, "."); key {
	case "use_proxies", "verify", "verify_hostname", "hostname_checks_common_name":
		n.Tag = "!!bool"
	case "hosts":
		var doc yaml.Node
		if yaml.Unmarshal([]byte(value), &doc) != nil || len(doc.Content) == 0 || doc.Content[0].Kind != yaml.SequenceNode {
			n.Value = strings.NewReplacer(`'`, "", `"`, "").Replace(value)
			return n
		}
		return *doc.Content[0]
	}

	return n
}
