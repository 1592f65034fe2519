package format

import "strings"

// IsMachineID reports whether a name has the form of machine-id(5). Flatcar names its members that way, and no operator
// knows which host such a name stands for.
func IsMachineID(name string) bool {
	return len(name) == 32 && strings.Trim(name, "0123456789abcdef") == ""
}

// List joins words as a sentence does: "a", "a and b", or "a, b and c".
func List(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
