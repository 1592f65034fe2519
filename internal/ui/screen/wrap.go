package screen

import (
	"strings"

	"github.com/rivo/uniseg"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// wrap breaks a text into a first line and further lines of the given widths. It breaks only at spaces, because flags,
// paths and URLs are copied too. The first line is never a command, and is empty if only a further line has room for the
// first word.
func wrap(text advice.Advice, firstWidth, width int) []span {
	spans := spansOf(text)
	if len(spans) == 0 {
		return nil
	}

	lines := []span{{}}
	room := firstWidth
	for _, s := range spans {
		last := &lines[len(lines)-1]
		joined := strings.TrimLeft(last.text+" "+s.text, " ")
		breakGainsNothing := last.text == "" && room >= width
		fits := uniseg.StringWidth(joined) <= room || breakGainsNothing
		isProse := !s.isCommand && !last.isCommand

		if isProse && fits {
			last.text = joined
		} else {
			lines = append(lines, s)
			room = width
		}
	}

	return lines
}

// escape also replaces invalid UTF-8, because some terminals take a single byte for the start of a control sequence.
func escape(text string) string { return format.Printable(strings.ToValidUTF8(text, "\uFFFD")) }

func pad(text string, width int) string {
	return text + strings.Repeat(" ", max(width-uniseg.StringWidth(text), 0))
}

// clip shortens a text to a number of columns, and marks the cut.
func clip(text string, width int) string {
	const mark = "..."
	if uniseg.StringWidth(text) <= width {
		return text
	}

	if width <= len(mark) {
		return mark[:max(width, 0)]
	}

	end := 0
	used := len(mark)
	for characters := uniseg.NewGraphemes(text); characters.Next(); {
		used += characters.Width()
		if used > width {
			break
		}
		_, end = characters.Positions()
	}

	return text[:end] + mark
}
