package boundedfile

import (
	"fmt"
	"strings"
	"unicode"
)

// maxLine is the largest size of a password file, in bytes.
const maxLine = 4 << 10

// Line reads a file of one line, such as a password. Errors name the path and never
// quote the content.
func Line(path string) (string, error) {
	text, err := Read(path)
	switch {
	case err != nil:
		return "", err
	case len(text) > maxLine:
		return "", fmt.Errorf("%s is longer than %d bytes", path, maxLine)
	case strings.HasPrefix(string(text), "\xff\xfe"), strings.HasPrefix(string(text), "\xfe\xff"):
		return "", fmt.Errorf("%s starts with the byte order mark of UTF-16: save it as UTF-8 without BOM", path)
	}
	line, rest, _ := strings.Cut(string(text), "\n")
	if strings.TrimSpace(rest) != "" {
		return "", fmt.Errorf("%s has more than one line", path)
	}
	return strings.TrimSuffix(line, "\r"), nil
}

// Unseen describes invisible characters at the start or end of a line, which its author may have overlooked
// in an editor. It returns "" if there are none. Line does not strip them, because they may be intended.
func Unseen(line string) string {
	switch {
	case strings.HasPrefix(line, "\ufeff"):
		return "starts with a byte order mark"
	case strings.TrimRightFunc(line, unicode.IsSpace) != line:
		return "ends with a blank"
	case strings.TrimSpace(line) != line:
		return "starts with a blank"
	}
	return ""
}
