// Package format formats text and JSON for terminals, logs and other programs. Names and URLs come from other hosts, so
// it escapes any character that could forge or hide a line of output.
package format

import (
	"strconv"
	"strings"
	"unicode"
)

// Printable escapes what a terminal or a log reader would act upon.
func Printable(s string) string {
	if !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return s
	}

	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
			continue
		}
		quoted := strconv.QuoteRuneToASCII(r)
		b.WriteString(quoted[1 : len(quoted)-1])
	}

	return b.String()
}

// PrintableLines is like Printable, but keeps line breaks.
func PrintableLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = Printable(line)
	}
	return strings.Join(lines, "\n")
}

// OneLine returns the message of an error on one line, even if it joins several errors.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// Truncate returns a text of at most limit bytes. If it has to cut the text, the result ends with three dots.
func Truncate(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return Shorten(text, limit-len("..."))
}

// Shorten is like Truncate, but the three dots come on top of the limit.
func Shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

const plainInShell = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:@/,=+-"

// ShellWord quotes a word for a POSIX shell, if it needs that.
func ShellWord(word string) string {
	if word != "" && strings.Trim(word, plainInShell) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
