package etcdconf

import (
	"errors"
	"slices"
	"strings"
	"unicode"
)

// command returns the unit's command without the flags that are in the way, as the value of
// ExecStart=. A shell gets the path merged in place of the operator's configuration file.
func (c Config) command(merged string) (string, error) {
	if c.Launch != Direct && c.Launch != Shell { // without its flags, an etcd that gets no variables would lose its data dir
		return "", errors.New("it does not start etcd itself")
	}
	own, err := c.loadedCommand()
	switch {
	case err != nil:
		return "", err
	case c.Launch != Shell:
		own.words = c.without(own.words, c.inTheWay())
	case c.File != "" && strings.Count(own.words[2], c.flags["config-file"]) == 1:
		own.words[2] = strings.Replace(own.words[2], c.flags["config-file"], merged, 1)
	default:
		return "", errors.New("a shell passes them")
	}
	return c.lineWithBinary(own)
}

// loadedCommand returns the command as the unit's files have it, if systemd has loaded those.
func (c Config) loadedCommand() (execStart, error) {
	own, err := readExecStart(c.unit)
	if err == nil && !slices.Equal(own.words[1:], c.unit.Command[1:]) {
		err = errors.New("its files differ from what systemd has loaded (run systemctl daemon-reload)")
	}
	return own, err
}

// forwarded returns the flags that ExecStart= gives to a script, and the script to etcd, as with
// Flatcar's etcd-wrapper.
func (c Config) forwarded() (flags []string) {
	if c.start.At.File == "" || c.start.Opaque {
		return nil
	}
	_, arguments := launchOf(c.unit, c.process)
	for _, a := range parseFlags(arguments) {
		if value, set := c.flags[a.name]; set && value == a.value {
			flags = append(flags, a.name)
		}
	}
	return flags
}

// withoutForwarded returns the settings of a unit that hands its script no flags by which etcd
// would find a cluster itself, and the ExecStart= of that unit: "" if the command stays. Names and
// paths stay, because the script may need them.
func (c Config) withoutForwarded() (Config, string) {
	flags := slices.DeleteFunc(c.forwarded(), func(flag string) bool { return !slices.Contains(bootstrap, flag) })
	if len(flags) == 0 || c.File != "" {
		return c, ""
	}
	own, err := c.loadedCommand()
	if err != nil {
		return c, ""
	}
	own.words = c.without(own.words, flags)
	line, err := own.line()
	if err != nil {
		return c, ""
	}
	c.unit.Command = own.words
	return c, line
}

// without returns the words of a command without some flags of etcd. Variables stay unexpanded,
// because they may hold secrets, unless one holds such a flag among others.
func (c Config) without(words, flags []string) []string {
	var expanded []string
	var origin []int // of each expanded word
	for i, word := range words {
		for _, w := range c.process.Expand(word) {
			expanded, origin = append(expanded, w), append(origin, i)
		}
	}
	_, arguments := launchOf(c.unit, c.process)
	first := len(expanded) - len(arguments)
	dropped, touched := map[int]bool{}, map[int]bool{}
	for _, a := range parseFlags(arguments) {
		for n := first + a.at; n < first+a.at+a.words && slices.Contains(flags, a.name); n++ {
			dropped[n], touched[origin[n]] = true, true
		}
	}
	var kept []string
	for i, word := range words {
		if !touched[i] {
			kept = append(kept, word)
		}
		for n, w := range expanded {
			if origin[n] == i && touched[i] && !dropped[n] {
				kept = append(kept, strings.ReplaceAll(w, "$", "$$"))
			}
		}
	}
	return kept
}

// inQuotes escapes a word in double quotes. Variables are left for systemd to expand.
var inQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`)

// line returns the command as the value of ExecStart=.
func (e execStart) line() (string, error) {
	if strings.ContainsFunc(strings.Join(e.words, ""), unicode.IsControl) || slices.Contains(e.words, ";") || strings.ContainsAny(e.words[0], ` \"'`) {
		return "", errors.New("it has a character that a unit file cannot hold")
	}
	line := e.prefix + inQuotes.Replace(e.words[0]) // systemd 247 does not accept quotes around prefix and path
	for _, word := range e.words[1:] {
		line += ` "` + inQuotes.Replace(word) + `"`
	}
	return line, nil
}
