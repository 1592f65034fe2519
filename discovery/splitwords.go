package discovery

import (
	"errors"
	"fmt"
	"strings"
)

// shellOnly lists the characters that have a special meaning to a shell outside of quotes. Inside
// double quotes, only the last two are special.
const shellOnly = ";&|<>()`$"

// splitWords splits a command line into words like a POSIX shell: at white space, honouring
// backslashes, single quotes and double quotes. Any other shell syntax is an error, because without
// a shell the command would not do what the user intended.
func splitWords(line string) ([]string, error) {
	var w splitter
	for _, r := range line {
		if err := w.next(r); err != nil {
			return nil, err
		}
	}
	if w.quote != 0 || w.escaped {
		return nil, errors.New("it has an unterminated quote, or ends with a backslash")
	}
	w.end()
	return w.words, nil
}

type splitter struct {
	words   []string
	word    strings.Builder
	inWord  bool
	quote   rune // the open quote, ' or "
	escaped bool
}

func (w *splitter) next(r rune) error {
	switch {
	case w.escaped && r == '\n': // line continuation
		w.escaped = false
	case w.escaped:
		if w.quote == '"' && !strings.ContainsRune("\"\\$`", r) {
			w.word.WriteRune('\\') // in double quotes, a backslash before any other character is literal
		}
		w.escaped = false
		w.add(r)
	case r == '\\' && w.quote != '\'':
		w.escaped = true
	case r == w.quote:
		w.quote = 0
	case w.quote == '\'':
		w.add(r)
	case w.quote == '"' && strings.ContainsRune("`$", r), w.quote == 0 && strings.ContainsRune(shellOnly, r):
		return fmt.Errorf("%q needs a shell, and the command runs without one: quote it with '...', or use a script", r)
	case w.quote == '"':
		w.add(r)
	case r == '\'' || r == '"':
		w.quote, w.inWord = r, true
	case strings.ContainsRune(" \t\n", r):
		w.end()
	default:
		w.add(r)
	}
	return nil
}

func (w *splitter) add(r rune) {
	w.inWord = true
	w.word.WriteRune(r)
}

func (w *splitter) end() {
	if w.inWord {
		w.words = append(w.words, w.word.String())
	}
	w.word.Reset()
	w.inWord = false
}
