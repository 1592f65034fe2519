package statedir

import (
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/joiner"
)

// writeAll writes each file of the state below a root directory.
func writeAll(t *testing.T, root string) {
	t.Helper()
	history, certs := filepath.Join(root, DefaultHistoryDir), CertsDir(root, "etcd.service")
	must(t, MakeCertsDir(certs))
	must(t, os.WriteFile(filepath.Join(certs, BeforeFile), nil, publicMode))
	must(t, os.WriteFile(filepath.Join(certs, DroppedFile), nil, privateMode))
	must(t, AuthDueIn(certs).Record(joiner.EtcdConfig{InitialClusterState: joiner.StateNew, InitialCluster: []joiner.Peer{{Name: "a"}}}))
	must(t, BootstrapPermitOf(root, "UNIT").Set("a"))
	must(t, InOwnDir.Save(root, "UNIT"))
	must(t, hookstate.HookFileOf(root, "UNIT").Save(hookstate.Hook{}, false))
	must(t, hookstate.Owner{}.Save(root))
	must(t, os.Symlink("/data/member/wal", root+hookstate.WALLink("UNIT")))
	must(t, os.WriteFile(EtcdRecord(root, "UNIT"), nil, publicMode))
	settings, keys := ClusterSettingsOf(root, "UNIT"), signed.Keys{"0a0a0a0a": []byte("the old key")}
	sample, err := ClusterSettings("testdata/settings-1.json").Read()
	must(t, errors.Join(err, settings.Save(sample, keys), settings.SetPending(sample.Values), settings.MarkRestarted(sample.Record)))
	must(t, settings.SaveInherited(clusterconf.Inheritance{Due: true}))
	must(t, ReadLastStart(history, "UNIT", joiner.Policy{DataDir: "/data"}).Save(true))
	must(t, MoveFileOf(history, "/data").Save(Move{Current: netip.MustParseAddr("10.0.0.1")}))
	must(t, VerdictFileOf(history, 1, 2).Save(divergence.Verdict{}))
	must(t, UploadQueueOf(history).Add("a.db"))
	RecordConsentRequest(history, "why")
	must(t, os.WriteFile(SnapshotSavedFile(history), nil, privateMode))
	must(t, os.Mkdir(SamplesDir(history), dirMode))
	must(t, os.Mkdir(FrequentDir(history), dirMode))
	must(t, os.Mkdir(KeysDir(history), dirMode))
	must(t, os.Mkdir(HealedDir(history), dirMode))
	must(t, SpaceFileOf(history).Save(SpaceRecord{Revision: 1}))
	_, err = JobFileOf(root).Begin(Job{})
	must(t, err)
	must(t, RecordMetricsDir(root, "/no/metrics"))
	must(t, LastRolloutIn(certs).Save(rollout.Record{}))
	must(t, SigningRecordIn(certs).Save(rotation.Signing{}))
}

var (
	manualTable = regexp.MustCompile("(?m)^\\| in `" + Dir + "` .*\n((?:\\|.*\n)+)")
	firstCell   = regexp.MustCompile(`(?m)^\|[^|]*`)
	listedPath  = regexp.MustCompile("`([^`]+)`")
)

// The manual's table names each entry of the state, of the history and of the certificates, and no other.
func TestManualListsTheFiles(t *testing.T) {
	root := t.TempDir()
	writeAll(t, root)
	var written, listed []string
	for _, pattern := range []string{"*", "*/*"} {
		paths, err := filepath.Glob(filepath.Join(root, Dir, pattern))
		must(t, err)
		for _, path := range paths {
			written = append(written, strings.TrimPrefix(path, root))
		}
	}

	page, err := os.ReadFile("../../../docs/reference/configuration.md")
	must(t, err)
	table := manualTable.FindStringSubmatch(string(page))
	if table == nil {
		t.Fatalf("docs/reference/configuration.md has no table of %s", Dir)
	}
	cells := strings.Join(firstCell.FindAllString(table[1], -1), " ")
	for _, name := range listedPath.FindAllStringSubmatch(cells, -1) {
		listed = append(listed, Dir+"/"+name[1])
	}

	slices.Sort(written)
	slices.Sort(listed)
	if !slices.Equal(written, listed) {
		t.Errorf("a host has\n%s\nand docs/reference/configuration.md lists\n%s", strings.Join(written, "\n"), strings.Join(listed, "\n"))
	}
}

func TestPathsAndModes(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	root := t.TempDir()
	writeAll(t, root)
	want := map[string]fs.FileMode{
		".": 0o755, "tls": 0o755, "tls/auth-due": 0o644, "UNIT.new": 0o644, "history/defrag-consent": 0o600,
		"history/starts/UNIT.json": 0o644, "history/hashes/1.json": 0o644,
		"UNIT.settings": 0o644, "UNIT.settings-credentials": 0o600,
	}
	for _, path := range slices.Sorted(maps.Keys(want)) {
		info, err := os.Stat(filepath.Join(root, Dir, path))
		must(t, err)
		if got := info.Mode().Perm(); got != want[path] {
			t.Errorf("%s has mode %04o, want %04o", path, got, want[path])
		}
	}
}

// etcd's user must be able to traverse the state directory. Any other parent directory is left to the operator.
func TestCertsDirOpensOnlyTheState(t *testing.T) {
	state, other := t.TempDir(), t.TempDir()
	for parent, want := range map[string]fs.FileMode{state: 0o755, other: 0o700} {
		must(t, os.Chmod(parent, 0o700))
		must(t, makeCertsDir(state, filepath.Join(parent, "tls")))
		info, err := os.Stat(parent)
		must(t, err)
		if got := info.Mode().Perm(); got != want {
			t.Errorf("the parent has mode %04o, want %04o", got, want)
		}
	}
}

func TestConsentRequest(t *testing.T) {
	dir := t.TempDir()
	var got []bool
	for _, text := range []string{"few members", "few members", "a defect"} {
		got = append(got, RecordConsentRequest(dir, text), RecordConsentRequest(NoHistory, text))
	}
	if want := []bool{true, true, false, true, true, true}; !slices.Equal(got, want) {
		t.Errorf("changed: %v, want %v", got, want)
	}
}

func TestStatusLeavesTheFormerMetricsDir(t *testing.T) {
	root := t.TempDir()
	status := filepath.Join(root, "old", StatusMetrics)
	must(t, os.Mkdir(filepath.Dir(status), dirMode))
	must(t, os.WriteFile(status, nil, publicMode))
	for _, dir := range []string{"/old", "/old", "/new"} {
		must(t, RecordMetricsDir(root, dir))
		if _, err := os.Stat(status); (err == nil) != (dir == "/old") {
			t.Errorf("after a run in %s, the old status has the error %v, want it deleted only after a move", dir, err)
		}
	}
}
