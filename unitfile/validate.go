package unitfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/joiner"
)

// maxVariable is the longest NAME=value, in bytes: the kernel's limit for one string of
// an environment (MAX_ARG_STRLEN), without the final NUL.
const maxVariable = 128<<10 - 1

// checkValue returns an error if a value would not survive being written in format f and read back.
func checkValue(f Format, s joiner.Setting) error {
	why := whyUnrepresentable(s.Value)
	if why == "" && len(Variable(s.Flag))+1+len(s.Value) > maxVariable {
		why = fmt.Sprintf("it exceeds the maximum length of a variable (%d bytes)", maxVariable)
	}
	if why == "" && f == Flags {
		why = whyNotShellSafe(s.Value)
	}

	if why == "" {
		return nil
	}
	return fmt.Errorf("%s cannot be printed as %s: the value %s: %s", s.Flag, f, quoteTruncated(s.Value), why)
}

// whyUnrepresentable returns why a value cannot be written in any format, or "" if it can. A single byte
// of invalid UTF-8, or a single noncharacter, makes systemd silently drop the rest of a drop-in.
func whyUnrepresentable(value string) string {
	for i, r := range value {
		switch {
		case unicode.IsControl(r):
			return fmt.Sprintf("control character %U at byte %d", r, i)
		case isNonCharacter(r):
			return fmt.Sprintf("noncharacter %U at byte %d", r, i)
		case r == utf8.RuneError && !strings.HasPrefix(value[i:], string(r)):
			return fmt.Sprintf("it is not valid UTF-8 at byte %d", i)
		}
	}
	return ""
}

func isNonCharacter(r rune) bool {
	inNonCharacterBlock := r >= 0xFDD0 && r <= 0xFDEF
	return inNonCharacterBlock || r&0xFFFE == 0xFFFE
}

// whyNotShellSafe returns why a value does not survive an unquoted $(...): the shell splits
// it at white space and expands wildcards.
//
// The brackets of an IPv6 address are allowed. As a wildcard, they could only match a path below a
// directory named "-initial-cluster=...:". Only bash with nullglob or failglob set has a problem with
// them.
func whyNotShellSafe(value string) string {
	plain := strings.ReplaceAll(value, "://[", "://")
	if i := strings.IndexAny(plain, " *?["); i >= 0 {
		return fmt.Sprintf("a shell would split or expand it at %q; use -o env", plain[i:i+1])
	}
	return ""
}

// quoteTruncated quotes the start of a value.
func quoteTruncated(value string) string {
	const most = 80
	if utf8.RuneCountInString(value) > most {
		return fmt.Sprintf("%.*q...", most, value)
	}
	return fmt.Sprintf("%q", value)
}

// Conflicts returns an error if variables in environ would override the configuration. The error names the
// variables and says how to unset them. Only the formats Env and Flags are checked, because a shell then
// starts etcd in this same environment. With a drop-in or a configuration file, etcd runs in a different
// environment.
func Conflicts(f Format, environ []string, c joiner.EtcdConfig) error {
	if f != Env && f != Flags {
		return nil
	}

	var bad []string
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		if overridesConfig(f, name, value, c) {
			bad = append(bad, name)
		}
	}

	if len(bad) == 0 {
		return nil
	}

	slices.Sort(bad)
	names := strings.Join(slices.Compact(bad), " ")
	if slices.Contains(bad, "ETCD_CONFIG_FILE") {
		return fmt.Errorf("etcd would also read %s from the environment: use -o yaml, and start etcd with the file that it prints, or unset %s", names, names)
	}

	return fmt.Errorf("etcd would also read %s from the environment: unset %s", names, names)
}

func overridesConfig(f Format, name, value string, c joiner.EtcdConfig) bool {
	// Since 3.4, etcd fails if a variable and the flag of the same name are both set,
	// even to an empty or the same value.
	repeatsFlag := f == Flags && slices.ContainsFunc(c.Settings(), func(s joiner.Setting) bool { return name == Variable(s.Flag) })
	if repeatsFlag {
		return true
	}

	if value == "" {
		return false // etcd treats it as unset
	}

	switch name {
	case "ETCD_DISCOVERY", "ETCD_DISCOVERY_SRV", "ETCD_DISCOVERY_TOKEN", "ETCD_DISCOVERY_ENDPOINTS":
		return true // fatal or ignored, depending on the version
	case "ETCD_CONFIG_FILE":
		return true // etcd would ignore all other settings, and bootstrap a new cluster
	case "ETCD_DISCOVERY_FALLBACK":
		return value != "exit" // fatal since 3.6
	case "ETCD_PROXY":
		return value != "off" // up to 3.5, etcd would start as a proxy
	case "ETCD_FORCE_NEW_CLUSTER":
		forced, err := strconv.ParseBool(value)
		return forced || err != nil
	case "ETCD_DATA_DIR":
		return c.DataDir == "" // etcd and elastic-etcd would use different directories
	case "ETCD_WAL_DIR":
		return c.WALDir == "" // as for ETCD_DATA_DIR
	}

	return false
}
