package etcdconf

import (
	"errors"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// serviceValues returns the values that a file of a unit assigns to a setting of the section [Service].
//
// It follows systemd.syntax(7). The parser of go-systemd rejects files that systemd loads: those with a line of over
// 2048 bytes, or with a line that is no assignment.
func serviceValues(file, setting string) (values []string, err error) {
	text, err := boundedfile.Read(file)
	if errors.Is(err, os.ErrNotExist) { // a drop-in that was removed since the last reload
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	var section string
	for _, line := range joinContinued(strings.TrimPrefix(string(text), "\ufeff")) {
		name, value, isAssignment := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "["):
			section = line
		case section == "[Service]" && isAssignment && strings.TrimSpace(name) == setting:
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values, nil
}

// joinContinued returns the lines of a unit file without comments, which systemd skips even between continued lines.
func joinContinued(text string) (lines []string) {
	var begun string
	for line := range strings.SplitSeq(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		isComment := strings.IndexAny(strings.TrimSpace(line), "#;") == 0
		backslashes := len(line) - len(strings.TrimRight(line, `\`))
		switch {
		case isComment:
		case backslashes%2 == 1:
			begun += strings.TrimSuffix(line, `\`) + " "
		default:
			lines, begun = append(lines, strings.TrimSpace(begun+line)), ""
		}
	}
	return append(lines, strings.TrimSpace(begun))
}
