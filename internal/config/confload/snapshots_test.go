package confload

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

func TestHookFindsTheSnapshotsOfAFileThatSystemdHasNotLoaded(t *testing.T) {
	root := t.TempDir()
	conf, err := conffile.DraftText(root, "/etc/elastic-etcd/elastic-etcd.conf",
		"ELASTIC_ETCD_SNAPSHOT_BUCKET=s3://backups/etcd\nELASTIC_ETCD_SNAPSHOT_DIR=/shared\nELASTIC_ETCD_NAME=n1\n")
	if err != nil {
		t.Fatal(err)
	}

	layers := Layers{Root: root, Flags: Flags{Options: settings.Defaults(root)}, Config: conf}
	layers.Flags.Options.Fleet.BootstrapWhenEmpty = true
	merged, err := layers.MergeInUnit()
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{
		"ELASTIC_ETCD_SNAPSHOT_BUCKET": "s3://backups/etcd",
		"ELASTIC_ETCD_SNAPSHOT_DIR":    "/shared",
		"ELASTIC_ETCD_NAME":            "",
	} {
		if got := merged.Env.Get(name); got != want {
			t.Errorf("%s = %q, want %q", name, got, want)
		}
	}
}
