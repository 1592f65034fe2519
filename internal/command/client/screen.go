package client

import (
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// DrawListing shows the output of client list.
func DrawListing(all etcdauth.Listing) screen.DrawFunc {
	return func(p *screen.Page) {
		if len(all.Clients) == 0 {
			p.Text("The cluster has no clients. To see how to add one, run:")
			p.Command("elastic-etcd client add --help")
			return
		}

		table := screen.Table{Columns: []screen.Column{{Heading: "CLIENT"}, {Heading: "RIGHTS"}}}
		for _, c := range all.Clients {
			table.Rows = append(table.Rows, []screen.Cell{{Text: c.Name}, {Text: c.Describe()}})
		}
		p.Table(table)
	}
}
