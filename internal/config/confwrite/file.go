// Package confwrite installs the configuration file that package conffile reads. It writes the file, reloads systemd,
// and rolls the change back if the result fails a check. The commands setup and adopt use it.
//
// The file takes effect through our systemd generator, which makes etcd's unit run elastic-etcd. The distribution
// packages install that generator. On a host that has only the binary, this package links it into /etc.
//
// A host may instead have a hook, which is "elastic-etcd apply" in a command that the operator has added to etcd's
// unit, such as ExecStartPre=. A hook needs the generator only for the timers, and links it into /run after each boot.
package confwrite

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Path is the main file of the configuration.
const Path = "/etc/elastic-etcd/" + generator.ConfigName

// DropInDir has the further files of the configuration. Advice for an image or user data names a file there, because
// setup refuses a Path that it has not written, and Ignition and Ansible replace it.
const DropInDir = Path + ".d"

// Variable is a line of the file.
type Variable struct{ Name, Value string }

var (
	plainValue = regexp.MustCompile(`^[A-Za-z0-9._:@/,=+\[\]-]*$`)
	// inQuotes escapes a value for use in double quotes, which systemd and a shell parse in the same way.
	inQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// String returns the line.
func (v Variable) String() string {
	if plainValue.MatchString(v.Value) {
		return v.Name + "=" + v.Value
	}
	return v.Name + `="` + inQuotes.Replace(v.Value) + `"`
}

// File is the content of Path. Every user can read it, so it must hold no secret.
type File struct {
	By        string // the command that writes it
	Variables []Variable
	// Earlier is the text that the same command wrote before, including the operator's edits. Its lines are kept, except
	// for those that set a variable in Variables or in Drop.
	Earlier string
	Drop    []string
}

// Header returns the first line of a file that a command has written.
func Header(by string) string {
	return "# Written by the command " + by + " of elastic-etcd. You may edit it.\n"
}

var author = regexp.MustCompile(`(?i)written by the command (\w+) of elastic-etcd`)

// WrittenBy reports whether the text of a file was written by the given command, allowing for later edits. The header
// normally says so. If it was removed, the text must contain a line for each prefix in signs, which lists the lines
// that the command always writes. A text that starts with a different comment was written by someone else.
func WrittenBy(command, text string, signs ...string) bool {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	var words, lines []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if comment := strings.TrimLeft(line, "#;"); comment != line {
			words = append(words, strings.Fields(comment)...)
		} else {
			lines = append(lines, strings.NewReplacer(`"`, "", "'", "").Replace(line))
		}
	}

	if found := author.FindStringSubmatch(strings.Join(words, " ")); found != nil {
		return found[1] == command
	}

	lacks := func(sign string) bool {
		return !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, sign) })
	}

	return len(signs) > 0 && strings.IndexAny(text, "#;") != 0 && !slices.ContainsFunc(signs, lacks)
}

// Text returns the content of the file, or an error if a value does not fit on one line. If no line of Earlier has to
// change, Text returns Earlier exactly as an editor saved it.
func (f File) Text() (string, error) {
	earlier := strings.TrimPrefix(cmp.Or(f.Earlier, Header(f.By)), "\ufeff")
	lines := strings.Split(strings.TrimSuffix(strings.ReplaceAll(earlier, "\r\n", "\n"), "\n"), "\n")
	before := slices.Clone(lines)
	for _, name := range f.Drop {
		lines = slices.DeleteFunc(lines, lineSets(name))
	}

	for _, v := range f.Variables {
		if !utf8.ValidString(v.Value) || strings.ContainsFunc(v.Value, unicode.IsControl) {
			return "", exit.Usagef("%s=%q: a value of the configuration must be UTF-8 without control characters", v.Name, v.Value)
		}
		at := slices.IndexFunc(lines, lineSets(v.Name))
		if at < 0 {
			at = len(lines)
		}
		lines = slices.Insert(slices.DeleteFunc(lines, lineSets(v.Name)), at, v.String())
	}

	sameLine := func(a, b string) bool { return strings.TrimSpace(a) == strings.TrimSpace(b) }
	if f.Earlier != "" && slices.EqualFunc(lines, before, sameLine) {
		return f.Earlier, nil
	}

	return strings.Join(lines, "\n") + "\n", nil
}

func lineSets(name string) func(line string) bool {
	return func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), name+"=") }
}

// Draft returns the configuration that the host would have with this file.
func (f File) Draft() *conffile.Config {
	var lines []generator.Assignment
	for i, v := range f.Variables {
		lines = append(lines, generator.Assignment{File: Path, Line: i + 2, Name: v.Name, Value: v.Value}) // after the header
	}
	return conffile.Draft(lines)
}
