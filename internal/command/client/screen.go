package client

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// DrawIssued shows a client that was added or renewed. Its settings start in the first column, so that they can be pasted.
func DrawIssued(i etcdauth.Issued) screen.DrawFunc {
	return func(p *screen.Page) {
		doc := i.JSON()
		p.Styled(screen.Good, fmt.Sprintf("Client %s: %s", i.Client.Name, i.Client.Describe()))
		if i.Client.NoPassword {
			p.Text(etcdauth.GRPCOnlyNote)
		}

		p.Gap()
		files := fmt.Sprintf("Its files are in %s. Copy them to %s on the application's hosts, and make its Unix user their owner",
			i.Out, cmp.Or(i.InstalledIn, "that path"))
		switch {
		case doc.Patroni != nil:
			p.Text(files + ":")
			p.Command("chown -R postgres " + format.ShellWord(doc.InstalledIn))
			p.Heading("For patroni.yml")
			p.Verbatim(i.NarrowPatroni())
		case doc.Prometheus != nil:
			p.Text(files + ":")
			p.Command("chown -R prometheus " + format.ShellWord(doc.InstalledIn))
			p.Heading("For prometheus.yml")
			p.Verbatim(*doc.Prometheus)
		default:
			p.Text(files + ".")
		}

		if doc.Kubernetes != nil {
			p.Heading("For kube-apiserver")
			p.Verbatim(*doc.Kubernetes)
			p.Gap()
			p.Text(etcdauth.CompactionNote)
		}

		if doc.Etcdctl != "" {
			p.Heading("For etcdctl")
			p.Command(doc.Etcdctl)
		}

		p.Gap()
		p.Text(strings.ReplaceAll(i.PrefixNote(), "\n", " "))
	}
}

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
