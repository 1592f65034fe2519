package format

import "strings"

// A hint tells the operator what to do about a message. It is kept apart from that message until it is printed, and it
// ends with its command, if it has one, so that the command can be copied up to the end of the line.

// HintLabel precedes a hint.
const HintLabel = "what to do: "

// WithHint returns a text followed by its hint, for a place that takes only one line, such as a JSON string or the status
// of a unit.
func WithHint(text, hint string) string {
	if hint == "" {
		return text
	}
	return text + "; " + HintLabel + hint
}

// Capitalize begins one of our own sentences with a capital. They all begin with an ASCII character.
func Capitalize(sentence string) string {
	first := min(len(sentence), 1)
	return strings.ToUpper(sentence[:first]) + sentence[first:]
}
