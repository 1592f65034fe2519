package generator

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// CheckContainer returns an error if podman, docker or nerdctl starts etcd without passing on the
// variables of the drop-in. A new etcd would then bootstrap a cluster of its own. An etcd that already has
// data needs none of the variables, so the check only matters for a join.
//
// Deprecated: elastic-etcd does not use this check. Use the check-config command, which also analyzes the
// scripts that start etcd.
func (u Unit) CheckContainer(c joiner.EtcdConfig) error {
	right := dropInVariables(c)
	env := u.environment("")
	for name := range right {
		env[name] = "${" + name + "}" // -e ETCD_NAME=${ETCD_NAME} uses the value from the drop-in
	}
	engine, options := u.container(env)
	if engine == "" || allVariablesOption.MatchString(options) {
		return nil
	}
	var missing []string
	for _, s := range c.Settings() {
		name := unitfile.Variable(s.Flag)
		if s.Flag == "data-dir" || s.Flag == "wal-dir" { // the paths may differ inside the container
			continue
		}
		if !passesVariable(engine, options, name, right[name]) {
			missing = append(missing, "-e "+name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	add := strings.Join(missing, " ") + " before the image"
	if engine == "podman" {
		add = "--env=ETCD_* before the image, or PodmanArgs=--env=ETCD_* in a quadlet"
	}
	return fmt.Errorf("%s starts etcd by %s run without the variables that say how it joins, so it would bootstrap a cluster of its own: add %s", u.Name, engine, add)
}

// container returns the container engine that the unit runs, and the engine's options. It also finds them
// inside a shell command. engine is "" if the unit runs no container.
func (u Unit) container(env map[string]string) (engine, options string) {
	u.Command = strings.Fields(strings.Join(u.Command, " "))
	for i, word := range u.Command {
		u.Command[i] = strings.Trim(word, `"'`)
	}
	words := u.words(env)
	start := slices.IndexFunc(words, func(word string) bool {
		return !strings.HasPrefix(word, "-") && slices.Contains([]string{"podman", "docker", "nerdctl"}, path.Base(word))
	})
	if start < 0 {
		return "", ""
	}
	words = words[start:]
	if image := skipContainerOptions(words); len(image) < len(words) {
		words = words[:len(words)-len(image)]
	}
	if !slices.Contains(words, "run") {
		return "", ""
	}
	return path.Base(words[0]), strings.Join(words, " ")
}

var (
	// allVariablesOption matches options that may pass on all variables.
	allVariablesOption = regexp.MustCompile(` --env-(host|file)\b`)
	// oneVariableOption matches the option for one variable.
	oneVariableOption = regexp.MustCompile(` (?:--env[= ]|-e[= ]?)(\S+)`)
)

// passesVariable reports whether the options pass a variable of the drop-in to the container, or set it to
// the correct value.
func passesVariable(engine, options, name, right string) bool {
	return slices.ContainsFunc(oneVariableOption.FindAllStringSubmatch(options, -1), func(found []string) bool {
		given, value, assigned := strings.Cut(strings.Trim(found[1], `"'`), "=")
		prefix, all := strings.CutSuffix(given, "*")
		switch {
		case assigned:
			correct := right != "" && value == right
			keepsValue := strings.Contains(value, name) || correct
			return given == name && keepsValue
		case all && engine == "podman": // docker and nerdctl take the star literally
			return strings.HasPrefix(name, prefix)
		}
		return given == name
	})
}
