package unitfile

import (
	"fmt"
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
