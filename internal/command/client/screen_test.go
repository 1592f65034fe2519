package client

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreens(t *testing.T) {
	app, err := etcdauth.NewClientOf("app", []string{"/app/"}, false)
	if err != nil {
		t.Fatal(err)
	}

	endpoints := []string{"https://10.0.0.1:2379"}

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"password":    DrawIssued(etcdauth.Issued{Client: app, Out: "/etc/app", Endpoints: endpoints, Password: "example", CurrentPatroni: true}),
		"old-patroni": DrawIssued(etcdauth.Issued{Client: app, Out: "/etc/app", Endpoints: endpoints, Password: "example"}),
		"no-password": DrawIssued(etcdauth.Issued{Client: app.WithoutPassword(), Out: "/etc/app", Endpoints: endpoints}),
		"list":        DrawListing(etcdauth.Listing{Clients: []etcdauth.Client{app}}),
		"empty-list":  DrawListing(etcdauth.Listing{}),
	})
}
