package cli

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/state/commandlog"
)

// logged parses a command line, and returns its entry in place of running it.
func logged(t *testing.T, line string) (e commandlog.Entry, changes bool) {
	t.Helper()
	a := newApp(input{args: strings.Fields("elastic-etcd " + line), hostRoot: t.TempDir()}, io.Discard, io.Discard)
	root := a.root()
	tokens, c := tokenize(root, a.in.args[1:])
	var path []string
	for _, token := range tokens {
		if token.isCommand {
			path = append(path, token.words...)
		}
	}

	name := strings.Join(path, " ")
	c.Action = func(_ context.Context, c *cli.Command) error {
		e, changes = a.entryOf(c, name), changesCluster(c, name)
		return nil
	}
	if err := root.Run(t.Context(), a.in.args); err != nil || e.Command == "" {
		t.Fatalf("%s was not parsed: %v", line, err)
	}
	return e, changes
}

// A flag that a command lacks reads as false, so each one is passed here, where the parser would reject it.
func TestChangesCluster(t *testing.T) {
	for want, lines := range map[bool][]string{
		true: {
			"maintain --nospace", "restore --keys /a", "restore --all-keys", "restore --undo 1", "restore --resume 1",
			"resize --unset", "restart", "restart --all", "repair", "resize 5", "auth enable", "client add a",
			"client remove a", "config set a=1", "config unset a", "evict n1", "leave", "recover", "secret rotate", "upgrade",
		},
		false: {
			"status", "doctor", "maintain", "restore", "config show", "client list",
			"restart --if-changed", "repair --for-restore", "repair --fresh-start",
			"maintain --nospace --dry-run", "restore --keys /a --dry-run", "restart --dry-run", "resize --dry-run 5",
			"config set --dry-run a=1",
			"config unset --dry-run a", "evict --dry-run n1", "leave --dry-run", "secret rotate --dry-run",
			"upgrade --dry-run",
		},
	} {
		for _, line := range lines {
			t.Run(line, func(t *testing.T) {
				if _, got := logged(t, line); got != want {
					t.Errorf("changesCluster() = %v, want %v", got, want)
				}
			})
		}
	}
}

func TestEntryHasNoSecret(t *testing.T) {
	const url = "https://discovery.invalid/hidden"
	for line, want := range map[string]string{
		"--user root:hidden evict n1":                          "evict n1",
		"evict --user=root:hidden n1":                          "evict n1",
		"evict n1 --user root --password-file hidden":          "evict n1",
		"--discovery " + url + " leave":                        "leave",
		"leave -discovery=" + url + " -o json":                 "leave",
		"restore --keys /a s3://b/5-hidden/a.db":               "restore --keys /a s3://b/...",
		"restore --all-keys --snapshot-bucket=s3://b/5-hidden": "restore --all-keys --snapshot-bucket=s3://b/...",
		"restart --all --unit etcd.service --yes":              "restart --all",
		"config set snapshot-count=5":                          "config set snapshot-count=5",
	} {
		t.Run(line, func(t *testing.T) {
			if e, _ := logged(t, line); e.Command != want {
				t.Errorf("the entry has %q, want %q", e.Command, want)
			}
		})
	}
}

func TestSubjectOfAnEntry(t *testing.T) {
	for line, want := range map[string]string{
		"client add app": "client app", "client remove app": "client app", "auth enable": "auth", "resize 5": "resize", "restart": "",
	} {
		if e, _ := logged(t, line); e.Subject != want {
			t.Errorf("%s: the subject is %q, want %q", line, e.Subject, want)
		}
	}
}
