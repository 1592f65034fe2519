package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDeliverable: the check writes as much data as the drop-in and the environment file would need.
func TestDeliverable(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	unit := generator.Unit{EnvironmentFiles: []string{filepath.Join(dir, "set.env")}}
	if err := os.WriteFile(unit.EnvironmentFiles[0], []byte("ETCD_NAME=n1\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	good, bad := filepath.Join(dir, "x.service.d", "99.conf"), filepath.Join(file, "below")
	config := joiner.EtcdConfig{Name: "n1"}
	for name, c := range map[string]struct {
		target Target
		good   bool
	}{
		"a new directory":                           {Target{DropIn: good, EnvFile: bad}, true},
		"no directory":                              {Target{DropIn: bad}, false},
		"a directory in its place":                  {Target{DropIn: dir}, false},
		"a shell that gives etcd a file":            {Target{DropIn: good, Unit: generator.Unit{Command: []string{"/bin/sh", "-c", "exec /usr/bin/etcd --config-file=/nonexistent/etcd.yml"}}}, false},
		"no directory for the file that is asked":   {Target{DropIn: good, EnvFile: bad, envFileGiven: true}, false},
		"no directory for the file that is needed":  {Target{DropIn: good, EnvFile: bad, Unit: unit}, false},
		"a directory for the file that is not read": {Target{DropIn: good, EnvFile: filepath.Join(dir, "y", "env"), envFileGiven: true}, true},
	} {
		c.target.use(c.target.Unit)
		if err := c.target.Next().CheckDeliverable(config); (err == nil) != c.good {
			t.Errorf("%s: %v", name, err)
		}
	}

	if left, err := os.ReadDir(filepath.Dir(good)); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// TestCheckFreeSpace: a full /run is not reported as a configuration error.
func TestCheckFreeSpace(t *testing.T) {
	for need, good := range map[uint64]bool{0: true, 1 << 62: false} {
		if err := checkFreeSpace(t.TempDir(), need); (err == nil) != good || !good && !exit.Temporary(err) {
			t.Errorf("%d bytes: %v", need, err)
		}
	}
}

// TestReloadIsBounded: a reload waits for systemd's rate limit and logs that it does, but it does not wait beyond the
// timeout of the run.
func TestReloadIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited := fmt.Errorf("reload systemd: %w", generator.ErrRateLimited)
		for _, c := range []struct {
			fails    int
			patience time.Duration
			code     int
			said     int
		}{{0, time.Minute, 0, 0}, {2, time.Minute, 0, 2}, {100, 5 * time.Second, joiner.ExitNotNow, 3}} {
			said, start := 0, time.Now()
			reload := func(context.Context) error {
				if c.fails--; c.fails >= 0 {
					return limited
				}
				return nil
			}
			err := reloadWithRetry(t.Context(), reload, c.patience, func(string, ...any) { said++ })
			var f *exit.Error
			if code := 0; errors.As(err, &f) && f.Code != c.code || err == nil && code != c.code {
				t.Errorf("returns %v, want code %d", err, c.code)
			}
			if said != c.said || time.Since(start) > c.patience {
				t.Errorf("said %d times, want %d; took %s of %s", said, c.said, time.Since(start), c.patience)
			}
		}

		hangs := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		var f *exit.Error
		if err := reloadWithRetry(t.Context(), hangs, time.Second, t.Logf); !errors.As(err, &f) || f.Code != joiner.ExitNotNow {
			t.Errorf("a reload that hangs returns %v", err)
		}
	})
}
