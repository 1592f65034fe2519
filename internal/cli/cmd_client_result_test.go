package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
)

func TestTerminalShowsSettingsThatFitClient(t *testing.T) {
	const forPatroni, general = "# For patroni.yml:", "# For the application:\nendpoints:      https://a:2379\n"
	for _, c := range []struct{ name, prefix, version, want string }{
		{"app", "/app/", "", general},
		{"app", "/app/", "4.1.3", forPatroni},
		{"patroni", "/db/", "", forPatroni},
		{"pg", "/service/", "", forPatroni},
	} {
		client, err := etcdauth.NewClientOf(c.name, []string{c.prefix}, false)
		if err != nil {
			t.Fatal(err)
		}
		issued := etcdauth.Issued{Client: client, Out: "/out", Password: "p", Endpoints: []string{"https://a:2379"}}

		cmd := &clientCmd{patroniVersion: c.version}

		shown, piped := cmd.settings(issued, true), cmd.settings(issued, false)

		if !strings.Contains(shown, c.want) {
			t.Errorf("%+v: the terminal shows\n%s", c, shown)
		}
		if strings.Contains(shown, "postgres") != (c.want == forPatroni) {
			t.Errorf("%+v: the owner of the files does not fit:\n%s", c, shown)
		}
		if !strings.Contains(piped, forPatroni) {
			t.Errorf("%+v: a pipe gets\n%s", c, piped)
		}
	}
}
