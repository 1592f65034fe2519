package render

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ElectionsText prints the nodes and the next step for each election of Patroni that is held.
func ElectionsText(w io.Writer, elections []patroni.Election) error {
	var b strings.Builder
	for _, e := range elections {
		fmt.Fprintf(&b, "\nPatroni %s has no leader. A restore or recovery has held its election:\n%s.\n\n",
			format.Printable(e.Cluster.Dir), format.Printable(e.Reason))
		t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		format.Row(t, "NODE", "STATE", "TIMELINE", "POSITION")
		for _, n := range e.Nodes {
			timeline, position := walCells(n)
			format.Row(t, format.Printable(n.Name), format.Printable(n.State), timeline, position)
		}
		_ = t.Flush() // a strings.Builder does not fail
		lines, command := e.Advice()
		fmt.Fprintf(&b, "\nWhat to do: %s\n", format.PrintableLines(strings.Join(lines, "\n")))
		if command != "" {
			fmt.Fprintf(&b, "  %s\n", command)
		}
	}

	_, err := io.WriteString(w, b.String())
	return err
}

func walCells(n patroni.Contender) (timeline, position string) {
	timeline, position = "-", "-"
	if n.Position > 0 {
		position = n.LSN()
	}
	if n.Timeline > 0 {
		timeline = strconv.FormatInt(n.Timeline, 10)
	}
	return timeline, position
}

type electionJSON struct {
	Dir     string                `json:"dir"`
	State   patroni.ElectionState `json:"state"`
	Text    string                `json:"text"`
	Nodes   []patroni.Contender   `json:"nodes"`
	Hint    string                `json:"hint"`
	Command *string               `json:"command"`
}

func newElectionsJSON(elections []patroni.Election) (list []electionJSON) {
	for _, e := range elections {
		lines, command := e.Advice()
		text := strings.TrimSpace(strings.Join(append(lines, command), " "))
		list = append(list, electionJSON{e.Cluster.Dir, e.State, e.Reason, e.Nodes, text, format.OrNull(command)})
	}
	return list
}
