package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// backupSite is a host with the snapshots of the revisions 2 and 3 in its directory, and that of revision 4 in its
// bucket.
type backupSite struct {
	root  string
	names *strings.Replacer // from the words of the table to the real paths
	words *strings.Replacer // the reverse
}

func newBackupSite(t *testing.T, hasBucket bool) backupSite {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	identity, err := agekeys.NewClassic()
	check(err)
	s3, etcd := fakes3.Start(t), fakekv.Start(t)
	url := s3.Location("etcd").String()
	conf := "ETCD_NAME=a\nETCD_DATA_DIR=$DIR/data\nELASTIC_ETCD_ADDRESS=127.0.0.1\nELASTIC_ETCD_ENDPOINTS=https://127.0.0.1:1\n" +
		"ELASTIC_ETCD_SECRET_FILE=$DIR/secret\nELASTIC_ETCD_SNAPSHOT_DIR=$DIR/backups\nELASTIC_ETCD_SNAPSHOT_EVERY=auto\n" +
		"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=" + identity.Recipient().String() + "\n"
	if hasBucket {
		conf += "ELASTIC_ETCD_SNAPSHOT_BUCKET=" + url + "\n"
	}

	root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: conf, "key": identity.String(), "backups/other": ""})
	check(os.WriteFile(filepath.Join(root, "secret"), []byte(secret.New().Reveal()), 0o600))
	cas, err := secret.ReadFile(filepath.Join(root, "secret"))
	check(err)

	save := func(dir string, day int) string {
		etcd.Write(fmt.Sprint("/day=", day))
		return etcd.Save(dir, time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC), identity.Recipient())
	}
	dir := filepath.Join(root, "backups")
	first := save(dir, 1)
	save(dir, 2)

	elsewhere := backup.Directory(t.TempDir())
	save(string(elsewhere), 3)
	listing, err := backup.Catalog{Stores: []backup.Store{elsewhere}}.List(t.Context())
	check(err)
	third := listing.Snapshots[0]
	third.Format = backup.ManifestFormat
	saved := backup.Saved{File: third.Location(), Size: third.Size, Encrypted: true, Manifest: third.Manifest}
	to := backup.BucketOfToken(s3.Store(t, "etcd"))
	uploaded, err := backup.Destination{Store: to, Keys: cas.SigningKeys()}.Upload(t.Context(), saved, nil)
	check(err)

	pairs := []string{
		"OBJECT", to.Location(uploaded.Name), "UPLOADED", uploaded.Name, "SNAPSHOTS", to.Location(""), "URL", url,
		"FILE", first, "NAME", filepath.Base(first), "DIR", dir, "ELSEWHERE", string(elsewhere), "ROOT", root,
	}
	var reversed []string
	for i := 0; i < len(pairs); i += 2 {
		reversed = append(reversed, pairs[i+1], pairs[i])
	}
	return backupSite{root, strings.NewReplacer(pairs...), strings.NewReplacer(reversed...)}
}

// besidesTheChoice matches the output that depends on the clock, the time zone or the size of a page, and the lines
// that say nothing about the choice.
var besidesTheChoice = regexp.MustCompile(`[\d:]{8}\.\d{3} |, from .*|before +\S+ \S+ \S+|[\d.]+ kB|` +
	`(Dec|Jan) \d\d [\d:]+|` +
	`^(The snapshot is complete|The latest snapshot is|Keys from|Size|Cluster|Members?|etcd|Taken|note:|  TAKEN)\s.*`)

// run returns the exit status and the first lines of the output.
func (s backupSite) run(t *testing.T, line string) string {
	t.Helper()
	code, stdout, stderr := onHost(t, s.root, fakes3.Env(), s.names.Replace(line))

	var lines []string
	for line := range strings.Lines(s.words.Replace(stdout + stderr)) {
		if line = strings.Join(strings.Fields(besidesTheChoice.ReplaceAllString(line, "")), " "); line != "" {
			lines = append(lines, line)
		}
	}
	return fmt.Sprintf("%d %s", code, strings.Join(lines[:min(len(lines), 3)], "\n    "))
}

// TestWhichSnapshot compares the snapshot that each command takes for each kind of argument with testdata/choices.txt.
// -update rewrites that file.
func TestWhichSnapshot(t *testing.T) {
	commands := []string{
		"snapshot check --identity=ROOT/key",
		"snapshot check --identity=ROOT/key --at=3",
		"snapshot check --identity=ROOT/key --at=2026-01-01T00:00:30Z",
		"snapshot get --identity=ROOT/key /day",
		"snapshot log --identity=ROOT/key --since=2 --until=2 /day",
		"snapshot list",
		"snapshot prune --dry-run",
		"restore --at=3", // without a key, it names the snapshot that it cannot decrypt
		"restore",
	}

	var got strings.Builder
	for _, hasBucket := range []bool{false, true} {
		site := newBackupSite(t, hasBucket)
		fmt.Fprintf(&got, "# the host has a bucket: %t\n", hasBucket)
		for _, command := range commands {
			for _, argument := range []string{"", "FILE", "NAME", "UPLOADED", "DIR", "ELSEWHERE", "URL", "OBJECT", "ROOT/missing", "/dev/null"} {
				line := strings.TrimSpace(command + " " + argument)
				fmt.Fprintf(&got, "%s\n  %s\n", line, site.run(t, line))
			}
		}
	}

	const file = "testdata/choices.txt"
	if *update {
		if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(file); got.String() != string(want) {
		t.Errorf("the choices differ from %s: run go test ./internal/cli -run TestWhichSnapshot -update, and read the diff", file)
	}
}
