package screen

import (
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// span is a part of a paragraph within which no line may end, or a whole line.
type span struct {
	text      string
	isCommand bool // it stands on a line of its own
}

// spansOf splits a message where a line may end. That is never inside a command, because the first half would run when
// it is pasted. A command that ends its clause gets a line of its own, without the punctuation.
func spansOf(message advice.Advice) (spans []span) {
	for i, step := range message {
		text := escape(step.Text)
		if i > 0 {
			// The previous step has ended with its command, and this text begins with whatever follows that command.
			command := &spans[len(spans)-1]
			punctuation, rest, _ := strings.Cut(text, " ")
			command.isCommand = punctuation != "" && strings.Trim(punctuation, ".,;") == ""
			if !command.isCommand {
				command.text += punctuation
			}
			text = rest
		}

		spans = append(spans, wordsOf(text)...)
		if step.Command != "" {
			spans = append(spans, span{text: escape(step.Command), isCommand: true})
		}
	}
	return spans
}

// wordsOf splits a text at its spaces. The name of one of our commands stays together, and a flag stays with the word
// before it.
func wordsOf(text string) (spans []span) {
	for word := range strings.SplitSeq(strings.TrimSpace(text), " ") {
		last := len(spans) - 1
		switch {
		case last >= 0 && continues(spans[last].text, word):
			spans[last].text += " " + word
		case word != "":
			spans = append(spans, span{text: word})
		}
	}
	return spans
}

func continues(before, word string) bool {
	isFlag := strings.HasPrefix(word, "-") && strings.TrimRight(before, ".,;:") == before
	return word == "" || isFlag || strings.TrimPrefix(before, "(") == "elastic-etcd"
}
