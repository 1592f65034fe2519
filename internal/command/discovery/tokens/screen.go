package tokens

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// Draw shows the registrations without their keys and IDs.
func (t Token) Draw(p *screen.Page) {
	p.Styled(screen.Bold, render.DiscoveryWithToken(t.discovery))
	if t.cluster == nil {
		p.Styled(screen.Caution, t.clusterErr.Error())
	}

	table := screen.Table{Columns: []screen.Column{{Heading: "SLOT"}, {Heading: "NAME"}, {Heading: "STATE"}, {Heading: "PEER URLS"}}}
	member := screen.Cell{Text: "member"}
	for i, e := range t.entries {
		state := member
		if e.member == nil {
			state = screen.Cell{Text: stateText(t, e), Style: screen.Caution}
		}
		urls := cmp.Or(strings.Join(e.peer.URLs, " "), fmt.Sprintf("%.60q", e.Value))
		table.Rows = append(table.Rows, []screen.Cell{{Text: position(i, e)}, {Text: e.peer.Name}, state, {Text: urls}})
	}

	for _, m := range t.unregisteredMembers() {
		table.Rows = append(table.Rows, []screen.Cell{{Text: "none"}, {Text: cmp.Or(m.Name, m.ID.String())}, member, {Text: strings.Join(m.PeerURLs, " ")}})
	}

	p.Gap()
	p.Table(table)
}
