package render

import (
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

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
