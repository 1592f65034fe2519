// Package configure gives a host its first configuration. It writes the file and reloads systemd,
// and takes both back if the result does not pass a check.
package configure

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/hostconf"
)

// Path is the main file of the configuration.
const Path = "/etc/elastic-etcd/" + generator.ConfigName

// Variable is a line of the file.
type Variable struct{ Name, Value string }

var (
	plainValue = regexp.MustCompile(`^[A-Za-z0-9._:@/,=+\[\]-]*$`)
	// inQuotes escapes for double quotes, which systemd and a shell read alike.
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
}

// Header returns the first line of a file that a command has written.
func Header(by string) string {
	return "# Written by the command " + by + " of elastic-etcd. You may edit it.\n"
}

// Text returns the file, or an error if a value does not fit on a line.
func (f File) Text() (string, error) {
	var b strings.Builder
	b.WriteString(Header(f.By))
	for _, v := range f.Variables {
		if !utf8.ValidString(v.Value) || strings.ContainsFunc(v.Value, unicode.IsControl) {
			return "", exit.Usagef("%s=%q: a value of the configuration must be UTF-8 without control characters", v.Name, v.Value)
		}
		fmt.Fprintln(&b, v)
	}
	return b.String(), nil
}

// Draft returns the configuration that the host would have with this file.
func (f File) Draft() *hostconf.Config {
	var lines []generator.Assignment
	for i, v := range f.Variables {
		lines = append(lines, generator.Assignment{File: Path, Line: i + 2, Name: v.Name, Value: v.Value}) // after the header
	}
	return hostconf.Draft(lines)
}
