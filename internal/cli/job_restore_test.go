package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// inRestore calls use in place of the action of restore, in a directory with the files key and chosen.db.
func inRestore(t *testing.T, line string, use func(c *cli.Command, in *input, dir string)) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"key", "chosen.db"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	in := &input{args: strings.Fields(line)}
	root := blankApp().root()
	root.Command("restore").Action = func(_ context.Context, c *cli.Command) error {
		use(c, in, dir)
		return nil
	}
	if err := root.Run(t.Context(), in.args); err != nil {
		t.Fatal(err)
	}
}

func TestJobOfRestoreNamesTheChosenData(t *testing.T) {
	chosen := restore.Opened{Snapshot: snapfile.Snapshot{File: "chosen.db", Revision: 5, LastRevision: 9}}
	for _, line := range []string{
		"elastic-etcd --name n1 restore --yes --at 20s --timeline=0123456789abcdef .",
		"elastic-etcd restore --name n1 -at=14:05 --yes -- .",
	} {
		inRestore(t, line, func(c *cli.Command, in *input, dir string) {
			want := []string{"restore", "--name", "n1", "--yes", "--at=5", filepath.Join(dir, "chosen.db")}
			if got := in.restoreJob(c, chosen).Args; !slices.Equal(got, want) {
				t.Errorf("%s: the job is %q, want %q", line, got, want)
			}
		})
	}
}

func TestPrintedCommandHasAbsolutePaths(t *testing.T) {
	inRestore(t, "elastic-etcd restore --keys key --identity key", func(c *cli.Command, in *input, dir string) {
		want := []string{"elastic-etcd", "restore", "--keys=key", "--identity=" + filepath.Join(dir, "key")}
		if got := commandWithout(c, in.args); !slices.Equal(got, want) {
			t.Errorf("the command is %q, want %q", got, want)
		}
	})
}
