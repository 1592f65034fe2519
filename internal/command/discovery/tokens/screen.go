package tokens

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// Draw shows the registrations, followed by the members that have none.
func (t Token) Draw(p *screen.Page) {
	p.Styled(screen.Bold, render.DiscoveryWithToken(t.discovery))
	if t.cluster == nil {
		p.Styled(screen.Caution, t.clusterErr.Error())
	} else {
		p.Details(func() { p.Text(fmt.Sprintf("cluster %s, reported by %s", t.cluster.ID, t.cluster.From)) })
	}

	table := screen.Table{Columns: []screen.Column{
		{Heading: "SLOT"}, {Heading: "KEY", IsDetail: true}, {Heading: "NAME"}, {Heading: "STATE"},
		{Heading: "MEMBER ID", IsDetail: true}, {Heading: "PEER URLS"},
	}}
	member := screen.Cell{Text: "member"}
	for i, e := range t.entries {
		state, id := screen.Cell{Text: stateText(t, e), Style: screen.Caution}, ""
		if e.member != nil {
			state, id = member, e.member.ID.String()
		}
		urls := cmp.Or(strings.Join(e.peer.URLs, " "), fmt.Sprintf("%.60q", e.Value))
		table.Rows = append(table.Rows, []screen.Cell{
			{Text: position(i, e)}, {Text: fmt.Sprintf("%.40s", e.Key)}, {Text: e.peer.Name}, state,
			{Text: id}, {Text: urls},
		})
	}

	for _, m := range t.unregisteredMembers() {
		table.Rows = append(table.Rows, []screen.Cell{
			{Text: "none"}, {}, {Text: cmp.Or(m.Name, m.ID.String())}, member,
			{Text: m.ID.String()}, {Text: strings.Join(m.PeerURLs, " ")},
		})
	}

	p.Gap()
	p.Table(table)
}
