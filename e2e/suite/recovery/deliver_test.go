package recovery

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestUndeliverable checks that no host is added if elastic-etcd cannot deliver the
// configuration for its etcd. The same command works after the cause is fixed.
func TestUndeliverable(t *testing.T) {
	s := scenario.New(t, 1)
	hosts := s.Lab.Hosts(1, "3.6")
	s.Bootstrap(hosts...)
	fresh := s.Lab.Host("3.6")
	dir := filepath.Join(s.Lab.Dir(), "units")
	if err := os.MkdirAll(dir+"/run", 0o755); err != nil {
		t.Fatal(err)
	}

	print := slices.Concat(fresh.IdentityFlags(), s.Flags(fresh, "-o=flags", "-cluster-size=2"))
	apply := slices.Concat([]string{"apply", "--root=" + dir}, fresh.IdentityFlags(), s.Flags(fresh, "-cluster-size=2"))
	disk := `mount -t tmpfs -o size=64k none ` + dir + `/run; `
	for name, c := range map[string]struct {
		script string
		args   []string
		code   int
	}{
		"closed standard output":  {`exec "$@" >&-`, print, 75},
		"a pipe without a reader": {`mkfifo p; (exec 3<p) & exec 4>p; wait; exec "$@" >&4`, print, 75},
		"a full /run":             {disk + `head -c 60k /dev/zero >` + dir + `/run/filler; exec "$@"`, apply, 75},
		"a /run without inodes":   {strings.Replace(disk, "size=64k", "nr_inodes=4", 1) + `exec "$@"`, apply, 75},
		"a read-only /run":        {disk + `mount -o remount,ro ` + dir + `/run; exec "$@"`, apply, 75},
		"no directory":            {disk + `touch ` + dir + `/run/systemd; exec "$@"`, apply, 78},
	} {
		s.WantSameMembers(hosts[0], func() {
			if code, said := runIn(t, s.Lab, c.script, c.args); code != c.code || !strings.Contains(said, "reason=answer-undeliverable ") {
				t.Errorf("%s: code %d: %s", name, code, said)
			}
		})
	}

	full := `mkdir history; mount -t tmpfs -o size=4k none history; head -c 4k /dev/zero >history/filler; exec "$@"`
	if code, said := runIn(t, s.Lab, full, print); code != 0 || strings.Count(said, "no space left") != 1 {
		t.Errorf("no space for the history: code %d: %s", code, said)
	}

	s.Want(s.Elastic(fresh, "-cluster-size=2"), 0, "join-listed")
}

// runIn runs elastic-etcd at the end of a shell script, in a new mount namespace.
func runIn(t *testing.T, lab *cluster.Lab, script string, args []string) (code int, stderr string) {
	t.Helper()
	need.Namespaces(t, "a full disk")
	cmd := exec.CommandContext(t.Context(), "unshare", append([]string{"-m", "sh", "-ec", script, "sh", lab.Binary()}, args...)...)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "ELASTIC_ETCD_HISTORY_DIR=history")
	var log strings.Builder
	cmd.Stderr = &log
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), log.String()
}
