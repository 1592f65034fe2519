package cli

import (
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/command/adopt"
	"github.com/sttts/elastic-etcd/internal/command/discovery/tokens"
	"github.com/sttts/elastic-etcd/internal/command/explain"
	"github.com/sttts/elastic-etcd/internal/command/maintain"
	"github.com/sttts/elastic-etcd/internal/command/restorekeys"
	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/command/setup"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
)

// printsNoJSON are the commands without -o json: they print nothing, or a fixed format.
var printsNoJSON = []string{
	"apply", "refuse", "trial-start", "etcdutl-restore", "generator", "completion", "complete", "help", "options", // nothing, or for a program
	"fleetlock", "detach", // a log
	"metrics",                      // for Prometheus
	"discovery", "serve", "delete", // a log, or nothing
	"secret",         // a line for a file
	"auth", "enable", // a log
	"client",                       // its subcommands print JSON
	"config",                       // its subcommands print JSON
	"snapshot",                     // its subcommands print JSON
	"recover", "collect", "verify", // plan has -o json, collect always prints JSON, and verify needs only its exit code
}

// TestJSONEverywhere checks that every command that prints something has -o json, which docs/reference/json.md describes.
func TestJSONEverywhere(t *testing.T) {
	page := jsonPage(t)
	var check func(name string, c *cli.Command)
	check = func(name string, c *cli.Command) {
		formats := slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), "o") })
		if formats == (slices.Contains(printsNoJSON, c.Name) || (strings.HasPrefix(name, "elastic-etcd secret ") && c.Name != "rotate")) {
			t.Errorf("%s: -o is there: %v", name, formats)
		}
		if formats && !describesCommand(page, name) {
			t.Errorf("docs/reference/json.md does not describe %s", name)
		}
		for _, sub := range c.Commands {
			check(name+" "+sub.Name, sub)
		}
	}

	check("elastic-etcd", blankApp().root())
}

// describesCommand reports whether a command has a heading or a row, or is named outside the tables, where its name could be a key.
func describesCommand(page, name string) bool {
	short := "`" + strings.TrimPrefix(name, "elastic-etcd ") + "`"
	return strings.Contains(page, "`"+name+"`") || regexp.MustCompile("(?m)^[^|\n]*"+short).MatchString(page)
}

// TestJSONKeys: docs/reference/json.md has every key of the objects that it describes.
func TestJSONKeys(t *testing.T) {
	page := jsonPage(t)
	for _, v := range []any{decisionlog.Report{}, decisionlog.Record{}, explain.Decision{}, joiner.Alternative{}, joiner.Plan{}, render.Steps{}, upgrade.Result{}, render.Resize{}, snapfile.Snapshot{}, snapfile.Member{}, restorekeys.Report{}, restorekeys.Change{}, snapshot.Key{}, snapshot.Change{}, snapshot.Gap{}, snapshot.List{}, snapshot.Pruning{}, snapshot.Snapshot{}, shownNewToken{}, tokens.Deletion{}, shownVersion{}, conffile.ReportJSON{}, conffile.FindingJSON{}, adopt.Report{}, setup.Report{}, setup.Change{}, maintain.Report{}, secretrotate.Result{}, secretrotate.Stage{}, secretrotate.Question{}, maintain.Action{}, endpoints.List{}, etcdauth.IssuedJSON{}, etcdauth.Client{}, etcdauth.Right{}, etcdauth.Listing{}, etcdauth.Removal{}} {
		of := reflect.TypeOf(v)
		for field := range of.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if key == "" && field.IsExported() && !field.Anonymous {
				key = field.Name // as encoding/json does
			}
			if key != "" && key != "-" && !strings.Contains(page, "`"+key+"`") {
				t.Errorf("docs/reference/json.md has no key %s of %s", key, of)
			}
		}
	}
}

func jsonPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/json.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestVersionJSON(t *testing.T) {
	code, stdout, stderr := elastic(t, nil, "version", "-o", "json")
	var v shownVersion
	if err := json.Unmarshal([]byte(stdout), &v); code != 0 || err != nil || v.Version != version() || v.Arch == "" {
		t.Errorf("exit code %d, %v, %q, %q", code, err, stdout, stderr)
	}
}

// TestDiscoveryJSON checks the JSON output for a new token, and for deleted registrations.
func TestDiscoveryJSON(t *testing.T) {
	url, _ := testService(t, server.Options{})
	var token shownNewToken
	if err := json.Unmarshal([]byte(want(t, 0, "", nil, "discovery", "new", "-o=json", "--size=5", "--server="+url)), &token); err != nil || token.Size != 5 || !strings.HasPrefix(token.Token, url+"/") {
		t.Errorf("%+v, %v", token, err)
	}

	for _, c := range []struct {
		deleted []joiner.Entry
		want    string
	}{
		{[]joiner.Entry{}, `{"deleted":[],"dry_run":true}`},
		{[]joiner.Entry{{Key: "1", Value: "n1=http://h:1"}}, `{"deleted":[{"key":"1","value":"n1=http://h:1"}],"dry_run":true}`},
	} {
		var b strings.Builder
		if err := (output.Printer{Out: &b, Format: output.JSON}).Result("it", tokens.Deletion{Deleted: c.deleted, DryRun: true}); err != nil || strings.Join(strings.Fields(b.String()), "") != c.want {
			t.Errorf("%v: got %s, want %s", err, b.String(), c.want)
		}
	}
}
