package etcdauth

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestNamespace uses a YAML parser to determine which namespace the lines set.
func TestNamespace(t *testing.T) {
	for _, c := range []struct{ prefixes, keys, want, says string }{
		{"/service/", "", "", ""},
		{"/service/", "/service/pg1/leader /db/pg2/leader", "", ""},
		{"/service/pg1/", "/service/pg1/leader /service/pg1/members/leader /service/pg1/optime/leader", "/service/", `scope "pg1"`},
		{"/service/pg1", "/service/pg1/initialize", "/service/", `scope "pg1"`},
		{"/service/pg1/", "", "/service/", "ends with the scope"},
		{"/db/pg1/", "/db/pg1/initialize /service/pg2/leader", "/db/", `scope "pg1"`},
		{"/db/", "/db/prod/15/leader", "/db/prod/", `scope "15"`},
		{"/db/citus/", "/db/citus/0/leader /db/citus/1/leader", "/db/", `scope "citus"`},
		{"/", "/db/pg1/leader", "/db/", `scope "pg1"`},
		{"/a/ /service/ /db/pg1/", "/db/pg1/leader", "/db/", `scope "pg1"`},
		{"/db/pg1/", "", "/db/pg1/", "ends with the scope"},
		{"/db/", "/service/pg1/leader", "", `# namespace: "/db/"`},
		{"/db/ /service/", "/db/pg1/leader /service/pg2/leader", "", `# namespace: "/service/"`},
		{"/service/pg1/", "/service/pg1/leader /service/pg1/pg1/leader", "", "second leader"},
	} {
		prefixes := strings.Fields(c.prefixes)
		own, all := patroniKeys{}, patroniKeys{names: strings.Fields(c.keys)}
		for _, key := range all.names {
			for _, prefix := range prefixes {
				if strings.HasPrefix(key, prefix) {
					own.names = append(own.names, key)
				}
			}
		}
		lines := namespaceLines(prefixes, own, all)
		var got struct{ Namespace string }
		if err := yaml.Unmarshal([]byte(lines), &got); err != nil || got.Namespace != c.want || !strings.Contains(lines, c.says) {
			t.Errorf("%+v: got %v and\n%s", c, err, lines)
		}
	}

	if lines := namespaceLines([]string{"/db/"}, patroniKeys{}, patroniKeys{partial: true}); !strings.Contains(lines, "# namespace") {
		t.Errorf("a search that has not seen all keys: got\n%s", lines)
	}
}

func TestMayRun34(t *testing.T) {
	version := func(minor int64) joiner.Version {
		if minor < 0 {
			return joiner.Version{}
		}
		return joiner.Version{Major: 3, Minor: minor}
	}

	const down = -1
	for _, c := range []struct {
		cluster int64
		members []int64
		want    int
	}{
		{4, []int64{5, 5, 4}, 1},
		{4, []int64{5, 5, down}, 1},
		{down, []int64{5, 5, down}, 1},
		{4, []int64{5, 5, 5}, 0},
		{5, []int64{5, 5, down}, 0},
		{0, []int64{6, 6, down}, 0},
	} {
		cluster := joiner.Cluster{Version: version(c.cluster)}
		for _, minor := range c.members {
			cluster.Members = append(cluster.Members, joiner.Member{Version: version(minor)})
		}
		if got := membersThatMayRun34(cluster); len(got) != c.want {
			t.Errorf("%+v: got %d members", c, len(got))
		}
	}
}

func TestCommonName(t *testing.T) {
	for name, fine := range map[string]bool{"app": true, "Root": false, "ETCD-Member": false, "root ": false, "": false, "DB1": false} {
		if err := checkCommonName(Client{Name: name}.WithoutPassword(), []string{"db1"}); (err == nil) != fine {
			t.Errorf("%q: got %v", name, err)
		}
	}
	if checkCommonName(Client{Name: "app", NoPassword: true, Roles: []string{root}}, nil) == nil {
		t.Error("a user with the role root gets a certificate that is its login")
	}
}

func TestInstalledIn(t *testing.T) {
	home := filepath.Join(t.TempDir(), "home")
	if err := os.Mkdir(home, 0o700); err != nil {
		t.Fatal(err)
	}

	client, _ := NewClientOf("app", []string{"/service/"}, false)
	i := Issued{Client: client, Out: Out(home + "/app"), Password: "word"}
	if got := i.Warnings(); len(got) != 1 || !strings.Contains(got[0].Text, home+",") {
		t.Errorf("below a closed directory: got %q", got)
	}

	i.InstalledIn = "/elsewhere/etcd"
	if text := i.Text(); len(i.Warnings()) > 0 || strings.Count(text, home) != 1 || !strings.Contains(text, `key: "/elsewhere/etcd/client-key.pem"`) {
		t.Errorf("got %q and\n%s", i.Warnings(), text)
	}

	for _, dir := range []string{"relative", "/", "/a\nb"} {
		if _, err := InstalledIn(dir); err == nil {
			t.Errorf("%q is accepted", dir)
		}
	}
}
