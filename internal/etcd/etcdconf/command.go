package etcdconf

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// command returns a value for ExecStart=: the unit's command without the flags that would override the decision (the
// settings that package joiner has chosen). If a shell starts etcd, the path of the operator's configuration file is
// replaced by merged, the path of the merged copy.
func (c Config) command(merged string) (string, error) {
	if c.Launch != Direct && c.Launch != Shell { // an etcd that receives no variables would lose its data directory with the flags
		return "", errors.New("it does not start etcd directly")
	}

	own, err := c.loadedCommand()
	switch {
	case err != nil:
		return "", err
	case c.Launch != Shell:
		own.words = c.withoutEtcdFlags(own.words, c.overridingFlags())
	case c.File != "" && strings.Count(own.words[2], c.flags["config-file"]) == 1:
		own.words[2] = strings.Replace(own.words[2], c.flags["config-file"], merged, 1)
	default:
		return "", errors.New("the flags are part of a shell command")
	}

	return c.lineWithBinary(own)
}

// loadedCommand returns the command as it is written in the unit's files. It fails if systemd has loaded a
// different command.
func (c Config) loadedCommand() (execStart, error) {
	own, err := readExecStart(c.unit)
	if err == nil && !slices.Equal(own.words[1:], c.unit.Command[1:]) {
		err = advice.Errorf("its files differ from what systemd has loaded (run `systemctl daemon-reload`)")
	}
	return own, err
}

// forwardedFlags returns the flags that ExecStart= passes to a script and that the script passes on to etcd, as
// Flatcar's etcd-wrapper does.
func (c Config) forwardedFlags() (flags []string) {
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

// withoutForwarded removes the bootstrap flags from the arguments that the unit passes to its script. It returns the
// resulting settings and the new value of ExecStart=, which is "" if the command is unchanged. The flags for the
// member's name, URLs and directories are kept, because the script may need them.
func (c Config) withoutForwarded() (Config, string) {
	flags := slices.DeleteFunc(c.forwardedFlags(), func(flag string) bool { return !slices.Contains(bootstrapFlags, flag) })
	if len(flags) == 0 || c.File != "" {
		return c, ""
	}

	own, err := c.loadedCommand()
	if err != nil {
		return c, ""
	}

	own.words = c.withoutEtcdFlags(own.words, flags)
	line, err := own.line()
	if err != nil {
		return c, ""
	}

	c.unit.Command = own.words
	return c, line
}

// withoutEtcdFlags returns the words of a command without the given flags of etcd. Variables stay unexpanded,
// because they may contain secrets. The exception is a variable that contains one of those flags: it is replaced
// by its other words.
func (c Config) withoutEtcdFlags(words, flags []string) []string {
	var expanded []string
	var origin []int // for each expanded word, the index of the word that it came from
	for i, word := range words {
		for _, w := range c.process.Expand(word) {
			expanded = append(expanded, w)
			origin = append(origin, i)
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
		return "", errors.New("it contains a character that cannot be written to a unit file")
	}
	var line strings.Builder
	line.WriteString(e.prefix + inQuotes.Replace(e.words[0])) // systemd 247 does not accept quotes around prefix and path
	for _, word := range e.words[1:] {
		line.WriteString(` "` + inQuotes.Replace(word) + `"`)
	}
	return line.String(), nil
}

// CheckBinary returns an error if the unit cannot be made to start a different etcd binary than the one that it
// names.
func (c Config) CheckBinary() error {
	c.Binary = "/etcd"
	_, err := c.commandWithBinary()
	return err
}

// commandWithBinary returns the value of ExecStart= in which Binary replaces the unit's own etcd.
func (c Config) commandWithBinary() (line string, err error) {
	switch c.Launch {
	case NoUnit:
		return "", errors.New("the etcd packages can be run only by a systemd unit, and no unit is known: pass --unit=UNIT")
	case Container:
		return "", fmt.Errorf("%s runs etcd in a container, which cannot use the etcd packages: change the tag of its image instead", c.unit.Name)
	}

	own, err := c.loadedCommand()
	if err == nil {
		line, err = c.lineWithBinary(own)
	}

	if err != nil {
		return "", fmt.Errorf("%s cannot run the etcd packages, because elastic-etcd cannot replace the program in its ExecStart=: "+
			"%w: make that line start etcd directly, as in ExecStart=/usr/bin/etcd", c.unit.Name, err)
	}

	return line, nil
}

// plainPath matches a path that needs no quoting in a unit file or in a shell.
var plainPath = regexp.MustCompile(`^/[\w/.+@,:-]+$`)

// lineWithBinary returns a command as the value of ExecStart=, with Binary in place of its etcd.
func (c Config) lineWithBinary(e execStart) (string, error) {
	if c.Binary == "" {
		return e.line()
	}

	if !plainPath.MatchString(c.Binary) {
		return "", fmt.Errorf("the path %q contains a special character", c.Binary)
	}

	e.words = slices.Clone(e.words)
	switch i := indexOfEtcd(e.words); {
	case c.Launch == Shell && len(e.words) == 3:
		at := etcdInShell.FindStringSubmatchIndex(e.words[2])
		if at == nil {
			return "", errors.New("its shell command does not name etcd")
		}
		e.words[2] = e.words[2][:at[2]] + c.Binary + e.words[2][at[3]:]
	case c.Launch != Direct:
		return "", errors.New("it starts a script")
	case i < 0 || strings.HasPrefix(e.words[max(i-1, 0)], "--"):
		return "", errors.New("it does not name etcd")
	default:
		e.words[i] = c.Binary
	}

	return e.line()
}

// etcdInShell finds the first word in a shell command that names the etcd program.
var etcdInShell = regexp.MustCompile(`(?:^|\s)((?:[^\s="']*/)?etcd2?)(?:\s|$)`)
