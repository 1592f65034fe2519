package generator

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Cmdline holds the options on the kernel command line. elastic_etcd=no (or 0, off,
// false) disables the generator. elastic_etcd.FLAG=VALUE is a flag of elastic-etcd, and
// overrides the files.
type Cmdline struct {
	Off   bool
	Unit  string   // elastic_etcd.unit, the unit to configure
	Flags []string // --flag=value
}

// Configures reports whether the command line sets the unit or any flag. elastic_etcd=no alone configures
// nothing.
func (c Cmdline) Configures() bool { return c.Unit != "" || len(c.Flags) > 0 }

// ReadCmdline reads the command line of the running kernel.
func ReadCmdline(root string) (Cmdline, error) {
	text, err := boundedfile.Read(filepath.Join(root, "/proc/cmdline"))
	if err != nil {
		return Cmdline{}, fmt.Errorf("read the kernel command line: %w", err)
	}
	return ParseCmdline(string(text))
}

var flagName = lazyregexp.New(`^[a-z][a-z0-9-]*$`)

// ParseCmdline parses the contents of /proc/cmdline. It skips malformed options, and returns an error for
// the first of them.
func ParseCmdline(text string) (Cmdline, error) {
	var c Cmdline
	var bad error
	for word := range strings.FieldsSeq(text) {
		name, value, hasValue := strings.Cut(word, "=")
		name = strings.ReplaceAll(name, "-", "_")
		flag, isFlag := strings.CutPrefix(name, "elastic_etcd.")
		flag = strings.ReplaceAll(flag, "_", "-")
		switch {
		case name == "elastic_etcd":
			c.Off = isOff(value)
		case !isFlag:
		case hasValue && value == "" && environ.IsSwitch(flag): // counts as not given
		case !flagName().MatchString(flag) || value == "":
			bad = cmp.Or(bad, fmt.Errorf("kernel command line: %q is not elastic_etcd.FLAG=VALUE", redactForLog(word)))
		case flag == "unit":
			c.Unit = value
		default:
			c.Flags = append(c.Flags, "--"+flag+"="+value)
		}
	}

	return c, bad
}

func isOff(value string) bool {
	switch strings.ToLower(value) {
	case "0", "no", "n", "off", "f", "false":
		return true
	}
	return false
}

// secretPattern matches a word that suggests a secret, and the rest of the option after it. "user" is included
// because the value of --user may contain a password.
var secretPattern = lazyregexp.New(`(?i)(password|user|secret).*`)

// redactForLog truncates an option for the log, and removes anything that may be a secret.
func redactForLog(s string) string {
	const most = 80
	s = secretPattern().ReplaceAllString(s, "$1...")
	if len(s) > most {
		return s[:most] + "..."
	}
	return s
}
