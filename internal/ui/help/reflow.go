package help

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

const (
	// exampleIndent sets off a usage line or an example.
	exampleIndent = "   "
	// minTextWidth keeps a description readable on a very narrow terminal.
	minTextWidth = 20
)

// margin matches what stands to the left of a text: a bullet, the first column of a list, or the indentation.
var margin = lazyregexp.New(`^(- | +\S+( \S+)?  +| *)`)

// block is a paragraph, an item of a list, or an example.
type block struct {
	margin string
	lines  []string
}

// reflow fits a page, which is written for Width columns, into a narrower terminal. Examples stay on one line.
func reflow(page string, width int) string {
	if width >= Width {
		return page
	}

	var lines []string
	for _, b := range blocksOf(page) {
		lines = append(lines, b.fit(width)...)
	}
	return strings.Join(lines, "\n")
}

func blocksOf(page string) (blocks []block) {
	for line := range strings.SplitSeq(page, "\n") {
		if last := len(blocks) - 1; last >= 0 && blocks[last].continuesWith(line) {
			blocks[last].lines = append(blocks[last].lines, line)
		} else {
			blocks = append(blocks, block{margin().FindString(line), []string{line}})
		}
	}
	return blocks
}

func (b block) continuesWith(line string) bool {
	previous := b.lines[len(b.lines)-1]
	isHeading := b.margin == "" && strings.HasSuffix(previous, ":")
	hasEnded := previous == "" || isHeading || b.margin == exampleIndent
	return !hasEnded && line != "" && margin().FindString(line) == b.indent()
}

func (b block) indent() string { return strings.Repeat(" ", len(b.margin)) }

func (b block) fit(width int) []string {
	if !slices.ContainsFunc(b.lines, func(line string) bool { return len(line) > width }) {
		return b.lines
	}

	if b.margin == exampleIndent {
		return breakUsage(b.lines[0], width)
	}

	text := strings.TrimPrefix(strings.Join(b.lines, " "), b.margin)
	lines := wrapText(text, max(width-len(b.margin), minTextWidth))
	left := b.margin
	for i := range lines {
		lines[i] = left + lines[i]
		left = b.indent()
	}

	return lines
}

// breakUsage breaks a usage line before its [optional] parts. An example has none.
func breakUsage(line string, width int) []string {
	parts := strings.Split(line, " [")
	lines := []string{parts[0]}
	for _, part := range parts[1:] {
		if joined := lines[len(lines)-1] + " [" + part; len(joined) <= width {
			lines[len(lines)-1] = joined
		} else {
			lines = append(lines, exampleIndent+exampleIndent+"["+part)
		}
	}
	return lines
}
