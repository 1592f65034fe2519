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

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"list":       DrawListing(etcdauth.Listing{Clients: []etcdauth.Client{app}}),
		"empty-list": DrawListing(etcdauth.Listing{}),
	})
}
