package terminal

import (
	"fmt"
	"html"
	"image/color"
	"strings"

	"charm.land/cvt"
	uv "github.com/charmbracelet/ultraviolet"
	"github.com/charmbracelet/x/ansi"
)

// The sizes of a picture, in pixels.
const (
	cellWidth  = 9
	cellHeight = 21
	border     = 20
)

const svgHead = `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" font-size="15" fill="#e6edf3"
 font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', 'Liberation Mono', monospace">
<rect width="100%%" height="100%%" rx="8" fill="#161b22"/>
`

var palette = map[color.Color]string{ansi.Red: "#ff7b72", ansi.Green: "#56d364", ansi.Yellow: "#e3b341", ansi.Cyan: "#56d4dd"}

// SVG returns a picture of what remains on the screen. It has no script, style sheet or external font, which GitHub
// would block.
func (s Stream) SVG(columns int) string {
	screen := s.replay()
	lines := strings.Count(s.Text(), "\n") + 1

	var svg strings.Builder
	fmt.Fprintf(&svg, svgHead, columns*cellWidth+2*border, lines*cellHeight+2*border)
	for y := range lines {
		baseline := border + y*cellHeight + cellHeight*3/4
		fmt.Fprintf(&svg, `<text x="%d" y="%d" xml:space="preserve">%s</text>`+"\n", border, baseline, spans(screen, y))
	}
	return svg.String() + "</svg>\n"
}

// spans returns a row, with one element for each sequence of cells in the same style.
func spans(screen *cvt.Emulator, y int) string {
	var row strings.Builder
	for x := 0; x < screen.Width(); {
		style := attributes(screen.CellAt(x, y).Style)
		var text strings.Builder
		for ; x < screen.Width() && attributes(screen.CellAt(x, y).Style) == style; x++ {
			text.WriteString(html.EscapeString(screen.CellAt(x, y).Content))
		}

		if style == "" {
			row.WriteString(text.String())
		} else {
			fmt.Fprintf(&row, "<tspan%s>%s</tspan>", style, text.String())
		}
	}

	return strings.TrimRight(row.String(), " ")
}

func attributes(style uv.Style) (list string) {
	if fill, hasColor := palette[style.Fg]; hasColor {
		list += ` fill="` + fill + `"`
	}
	if style.Attrs&uv.AttrBold != 0 {
		list += ` font-weight="bold"`
	}
	if style.Attrs&uv.AttrFaint != 0 {
		list += ` fill-opacity="0.6"`
	}
	return list
}
