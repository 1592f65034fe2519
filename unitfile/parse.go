package unitfile

import "strings"

// Assignments returns the values that a file of a unit assigns to a setting of a section, including empty ones.
//
// It follows systemd.syntax(7). The parser of go-systemd rejects files that systemd loads: those with a line of over
// 2048 bytes, or with a line that is no assignment.
func Assignments(text []byte, section, setting string) (values []string) {
	isInSection := false
	for _, line := range joinContinued(strings.TrimPrefix(string(text), "\ufeff")) {
		name, value, isAssignment := strings.Cut(line, "=")
		switch {
		case strings.HasPrefix(line, "["):
			isInSection = line == "["+section+"]"
		case isInSection && isAssignment && strings.TrimSpace(name) == setting:
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// Values returns the list that a unit's file and its drop-ins give a setting. An empty value resets the list.
func Values(texts [][]byte, section, setting string) (values []string) {
	for _, text := range texts {
		for _, value := range Assignments(text, section, setting) {
			values = append(values, value)
			if value == "" {
				values = nil
			}
		}
	}
	return values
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
