package format

import (
	"fmt"
	"strings"
	"text/tabwriter"
)

func Row(t *tabwriter.Writer, cells ...string) {
	for i, c := range cells {
		cells[i] = Printable(c)
	}
	fmt.Fprintln(t, "  "+strings.Join(cells, "\t"))
}
