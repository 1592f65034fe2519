package format

import (
	"slices"
	"strings"
)

const byteOrderMark = "\ufeff"

// OneLineList turns a list that was read from a file, as by "$(cat FILE)", into one line. A line break
// becomes a comma and other white space a blank. Comments, empty lines and the byte order mark of a
// Windows editor are dropped. A list that is one plain line already is returned as it is.
func OneLineList(list string) string {
	if !strings.ContainsAny(list, "\n\r\t"+byteOrderMark) {
		return list
	}

	var lines []string
	isLineBreak := func(r rune) bool { return r == '\n' || r == '\r' }
	for line := range strings.FieldsFuncSeq(strings.ReplaceAll(list, byteOrderMark, ""), isLineBreak) {
		words := strings.Fields(line)
		if comment := slices.IndexFunc(words, func(word string) bool { return word[0] == '#' }); comment >= 0 {
			words = words[:comment]
		}
		if line = strings.Trim(strings.Join(words, " "), ", "); line != "" {
			lines = append(lines, line)
		}
	}

	if len(lines) == 0 { // an empty value would mean that the option is not given
		return list
	}

	return strings.Join(lines, ",")
}

// Join formats each element of a list, and joins the results with a separator.
func Join[T any](list []T, separator string, text func(T) string) string {
	texts := make([]string, len(list))
	for i, element := range list {
		texts[i] = text(element)
	}
	return strings.Join(texts, separator)
}
