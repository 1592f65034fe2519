package etcdconf

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/specifier"
)

// CommandName is the name of the drop-in that replaces a unit's ExecStart=. It sorts after override.conf, the
// drop-in that systemctl edit creates, in which operators often set their own ExecStart=.
const CommandName = generator.CommandName

// execStart is the command of a unit as it is written in the unit's files.
type execStart struct {
	prefix string   // such as "-" or "+"
	words  []string // with specifiers expanded, but not variables
}

// withOwnCommand returns the unit with the command that the operator wrote. As long as elastic-etcd's drop-in
// replaces that command, systemd reports only the replacement, which would hide every later edit by the operator.
func withOwnCommand(u generator.Unit) generator.Unit {
	if !slices.ContainsFunc(u.DropIns, isCommandDropIn) {
		return u
	}
	if own, err := readExecStart(u); err == nil { // otherwise checkCommand reports it
		u.Command = own.words
	}
	return u
}

// HasPrivilegedCommand reports whether ExecStart= has the prefix + or !, with which User= does not
// apply. It reads the files of the unit, because systemd before 243 does not report prefixes.
func (c Config) HasPrivilegedCommand() bool {
	own, err := readExecStart(c.unit)
	privileged := strings.Contains(own.prefix, "+") || strings.Count(own.prefix, "!") == 1
	return err == nil && privileged
}

func isCommandDropIn(path string) bool { return filepath.Base(path) == CommandName }

// readExecStart reads the command from the files of a unit, without our drop-in.
func readExecStart(u generator.Unit) (execStart, error) {
	var lines []string
	for i, file := range slices.DeleteFunc(append([]string{u.File}, u.DropIns...), isCommandDropIn) {
		values, err := serviceValues(file, "ExecStart")
		if err != nil {
			return execStart{}, err
		}
		if i > 0 && len(values) > 0 && filepath.Base(file) > CommandName {
			return execStart{}, fmt.Errorf("%s sorts after %s", file, CommandName)
		}
		for _, value := range values {
			lines = append(lines, value)
			if value == "" {
				lines = nil
			}
		}
	}

	if len(lines) != 1 {
		return execStart{}, fmt.Errorf("it has %d commands", len(lines))
	}

	return parseExecStart(lines[0], u.Name)
}

// cEscape matches escape sequences such as \n, which mean something other than the character after the backslash.
var cEscape = regexp.MustCompile(`\\[^\\"']`)

func hasEscape(line string) bool { return cEscape.MatchString(strings.ReplaceAll(line, `\\`, "")) }

// parseExecStart parses the common forms of ExecStart= that systemd.service(5) describes, and rejects the others.
func parseExecStart(line, name string) (execStart, error) {
	rest := strings.TrimLeft(line, "-+!")
	e := execStart{prefix: line[:len(line)-len(rest)], words: generator.Split(rest)}
	hasPrefix := strings.IndexAny(rest, "@:|") == 0
	if len(e.words) == 0 || hasPrefix || slices.Contains(e.words, ";") || hasEscape(rest) {
		return e, errors.New("it contains a prefix, a semicolon or an escape sequence that elastic-etcd cannot parse")
	}

	for i, word := range e.words {
		var err error
		if e.words[i], err = specifier.Expand(word, name); err != nil {
			return e, err
		}
	}

	return e, nil
}
