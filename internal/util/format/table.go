package format

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

// Row writes an indented row of a table. It escapes the cells in place.
func Row(t *tabwriter.Writer, cells ...string) {
	for i, c := range cells {
		cells[i] = Printable(c)
	}
	fmt.Fprintln(t, "  "+strings.Join(cells, "\t"))
}
