// Package unitfile renders the etcd settings that package joiner has decided on: as environment variables,
// as a systemd drop-in, as a command line or as a configuration file. It also parses the files of a unit. It does
// no I/O. Package generator writes the drop-in and reloads systemd.
//
// Values are escaped so that the program that reads a format gets each value back byte for byte. If that
// is impossible for a value, nothing is rendered, and the error names the value.
package unitfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// Format is an output format.
type Format string

// The formats.
const (
	Env    Format = "env"    // NAME="value" lines, for a POSIX shell and for EnvironmentFile=
	DropIn Format = "dropin" // a systemd drop-in for etcd's unit
	Flags  Format = "flags"  // etcd's flags on one line, for etcd $(...)
	JSON   Format = "json"   // one object, with the keys of etcd's --config-file
)

// Formats returns all formats.
func Formats() []Format { return []Format{Env, DropIn, Flags, JSON} }

// ParseFormat reads the name of a format.
func ParseFormat(s string) (Format, error) {
	if slices.Contains(Formats(), Format(s)) {
		return Format(s), nil
	}
	names := make([]string, 0, 4)
	for _, f := range Formats() {
		names = append(names, string(f))
	}
	return "", fmt.Errorf("format %q is not one of %s", s, strings.Join(names, ", "))
}

// Options are the choices within a format.
type Options struct {
	Export   bool // write "export NAME=value" lines (Env)
	Requires bool // order after elastic-etcd.service, and require it (DropIn)
	// EnvironmentFile is the path of a file with the variables. If it is set, the drop-in refers to that
	// file, and has no Environment= lines (DropIn). systemd reads it last, so it overrides the unit's other
	// environment files.
	EnvironmentFile string
	// HidesOnlyToken keeps the Environment= lines beside that file, except for the initial-cluster-token (DropIn).
	HidesOnlyToken bool
	// ConfigFile is the path of an etcd configuration file that contains the settings. If it is set, the
	// output sets only ETCD_CONFIG_FILE (Env, DropIn).
	ConfigFile string
}

// Render returns the configuration in a format. The output is deterministic. The error names the first
// value that the format cannot represent.
func Render(f Format, c joiner.EtcdConfig, o Options) ([]byte, error) {
	settings := c.Settings()
	if o.ConfigFile != "" {
		settings = []joiner.Setting{{Flag: "config-file", Value: o.ConfigFile}}
	}

	for _, s := range settings {
		if err := checkValue(f, s); err != nil {
			return nil, err
		}
	}

	switch f {
	case Env:
		return renderEnv(settings, o.Export), nil
	case DropIn:
		return renderDropIn(settings, o)
	case Flags:
		return renderFlags(settings), nil
	case JSON:
		return renderJSON(settings)
	}

	return nil, fmt.Errorf("unknown format %q", f)
}

// Variable returns the variable that sets a flag of etcd.
func Variable(flag string) string {
	return "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}
