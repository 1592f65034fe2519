package restore

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestNoSpaceIsClearedOnlyWithRoom(t *testing.T) {
	for quota, want := range map[joiner.Quota]bool{{Bytes: 2000}: true, {}: true, {Bytes: 1001}: false, {Bytes: 2000, Assumed: true}: false} {
		if got := hasRoom(quota, 1000); got != want {
			t.Errorf("%s: %v", quota, got)
		}
	}
}

func TestOnlyRecentSameCommandRepeats(t *testing.T) {
	now, stored := time.Now(), datadir.Receipt{Request: "a"}
	d := joiner.Disk{Running: true, Restore: joiner.RecoveryMarker{Time: now}}
	if !repeats("a", stored, d, now) || repeats("b", stored, d, now) || repeats("a", stored, d, now.Add(repeatWindow)) {
		t.Error("a repetition is misjudged")
	}
}

func TestBackupsContinueOnNewHost(t *testing.T) {
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}

	const url, bucketLine = "s3://backups/etcd/snapshots/a.db.age?region=eu", "ELASTIC_ETCD_SNAPSHOT_BUCKET=s3://backups/etcd?region=eu\n"
	bySetup, keyLine := confwrite.Header("setup"), "ELASTIC_ETCD_SNAPSHOT_RECIPIENT="+identity.Recipient().String()+"\n"
	for name, c := range map[string]struct {
		from, file, added string
		unrelated         []string
		program           string
	}{
		"from a bucket":      {from: url, file: bySetup, added: bucketLine + keyLine},
		"from a directory":   {from: "download", file: bySetup, added: keyLine},
		"a program uploads":  {from: url, file: bySetup, added: keyLine, program: "/bin/true"},
		"a copy for staging": {from: url, file: bySetup, unrelated: []string{"7"}},
		"a provisioned file": {from: url, file: "# Ansible\n"},
	} {
		root := t.TempDir()
		file, key := filepath.Join(root, confwrite.Path), filepath.Join(root, "key")
		for path, text := range map[string]string{file: c.file, key: identity.String()} {
			if _, err := atomicfile.Write(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		log, _ := test.NewNullLogger()
		r := Opened{Identities: []string{key}, Snapshot: snapfile.Snapshot{File: c.from, Encrypted: true}}
		flags := r.keepBackups(settings.Settings{Backup: backup.Config{Program: c.program}, Policy: joiner.Policy{Unit: "etcd", Unrelated: c.unrelated}}, root, log)
		got, _ := os.ReadFile(file)
		if strings.NewReplacer(`"`, "", "'", "").Replace(string(got)) != c.file+c.added || (flags == "") != (c.unrelated != nil) {
			t.Errorf("%s: the flags are %q, and the file is:\n%s", name, flags, got)
		}
	}
}

func TestDestinationOfAFrequentSnapshot(t *testing.T) {
	for _, prefix := range []string{"", "etcd"} {
		if got := destinationOf(bucket.Location{Prefix: path.Join(prefix, "snapshots", "frequent/0123456789abcdef-0001.db.zst.age")}).Prefix; got != prefix {
			t.Errorf("got %q, want %q", got, prefix)
		}
	}
}
