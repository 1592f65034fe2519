package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/urfave/cli/v3"
	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// TestDiscoveryServeLeavesNothing: a wrong command line creates no file.
func TestDiscoveryServeLeavesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, says := range map[string]string{
		"--listen=127.0.0.1:99999":                          "invalid port",
		"--listen=nonsense":                                 "missing port",
		"--listen=127.0.0.1:0 --url=foo":                    "expected http(s)://host",
		"--listen=127.0.0.1:0 --cert-file=x":                "needs both",
		"--listen=127.0.0.1:0 --client-cert-auth":           "needs --trusted-ca-file",
		"--listen=127.0.0.1:0 --new-token-file=/no/such":    "no such file",
		"--listen=127.0.0.1:0 --admin-token-file=/no/such":  "no such file",
		"--listen=127.0.0.1:0 --rate=many":                  "--help",
		"--listen=127.0.0.1:0 extra":                        "takes no argument",
		"--listen=127.0.0.1:0 --data=/no/such/directory/db": "no such file",
	} {
		code, stdout, stderr := elastic(t, nil, append([]string{"discovery", "serve"}, strings.Fields(args)...)...)
		if code == 0 || stdout != "" || !strings.Contains(stderr, says) {
			t.Errorf("%s: exit code %d, %q, %q; want %q", args, code, stdout, stderr, says)
		}
		if left, _ := os.ReadDir("."); len(left) != 0 {
			t.Errorf("%s: left %v behind", args, left)
		}
	}
}

// TestDiscoveryServeUsage: the service refuses ambiguous flags.
func TestDiscoveryServeUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		env  []string
		args []string
		says string
	}{
		{nil, []string{"--endpoints= , "}, "--endpoints"},
		{nil, []string{"--endpoints="}, "--endpoints"},
		{[]string{"ELASTIC_ETCD_DISCOVERY_STORE_ENDPOINTS= , "}, nil, "--endpoints"},
		{nil, []string{"--endpoints=http://127.0.0.1:1", "--data=x"}, "give one of them"},
		{[]string{"ELASTIC_ETCD_DISCOVERY_DATA=y"}, []string{"--endpoints=http://127.0.0.1:1", "--data=x"}, "give one of them"},
		{nil, []string{"--listen="}, "--listen"},
		{nil, []string{"--rate=-1"}, "--rate=-1"},
		{nil, []string{"--rate=NaN"}, "--rate=NaN"},
		{nil, []string{"--new-rate=-0.5"}, "--new-rate=-0.5"},
		{nil, []string{"--new-rate=Inf"}, "--new-rate=+Inf"},
		{nil, []string{"--data-limit=-1"}, "--data-limit=-1"},
		{nil, []string{"--data-limit=9223372036854775807"}, "--data-limit"},
		{nil, []string{"--address-limit=-1"}, "--address-limit=-1"},
		{nil, []string{"--address-tokens=-1"}, "--address-tokens=-1"},
		{nil, []string{"--expire=-1h"}, "--expire=-1h"},
		{nil, []string{"--expire-complete=-1h"}, "--expire-complete=-1h"},
		{nil, []string{"--expire-complete=719h"}, "expected at least 720h0m0s"},
	} {
		args := append([]string{"discovery", "serve"}, c.args...)
		if c.args == nil || c.args[0] != "--listen=" {
			args = append(args, "--listen=127.0.0.1:0")
		}
		code, stdout, stderr := elastic(t, c.env, args...)
		if code != 2 || stdout != "" || !strings.Contains(stderr, c.says) {
			t.Errorf("%q %q: exit code %d, %q, %q; want %q", c.env, c.args, code, stdout, stderr, c.says)
		}
		if left, _ := os.ReadDir("."); len(left) != 0 {
			t.Errorf("%q: left %v behind", c.args, left)
		}
	}
}

// TestDiscoveryServeVariables: the unit sets the variable of --data, and an empty
// variable counts as unset.
func TestDiscoveryServeVariables(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	x := filepath.Join(t.TempDir(), "x")
	var cases sync.WaitGroup
	for _, c := range []struct {
		env, args []string
		says      string
	}{
		{[]string{"ELASTIC_ETCD_DISCOVERY_DATA=y"}, []string{"--endpoints=http://127.0.0.1:1"}, "from the etcd at http://127.0.0.1:1"},
		{[]string{"ELASTIC_ETCD_DISCOVERY_STORE_ENDPOINTS="}, []string{"--data=" + x}, "from " + x},
	} {
		cases.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			log := &endAt{text: c.says, end: cancel}
			code := runIsolated(ctx, t, append([]string{"elastic-etcd", "discovery", "serve", "--listen=127.0.0.1:0"}, c.args...), c.env, io.Discard, log)
			if cancel(); code != 0 || !strings.Contains(log.String(), c.says) {
				t.Errorf("%q %q: exit code %d, %q", c.env, c.args, code, log.String())
			}
		})
	}

	cases.Wait()
}

// TestDiscoveryServeLogsDates: the log has dates, on standard error and in a file,
// because the service runs for weeks.
func TestDiscoveryServeLogsDates(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range [][]string{nil, {"--log_dir=."}} {
		ctx, cancel := context.WithCancel(t.Context())
		log := &endAt{text: "serving", end: cancel}
		code := runIsolated(ctx, t, slices.Concat([]string{"elastic-etcd"}, dir, []string{"discovery", "serve", "--listen=127.0.0.1:0"}), nil, io.Discard, log)
		cancel()
		for line := range strings.Lines(log.String()) {
			if at, _, _ := strings.Cut(line, " "); code != 0 || !isDate(at) {
				t.Errorf("exit code %d: %q", code, line)
			}
		}
	}
}

// TestDiscoveryServeProbes: the service warns immediately if its store is down or requires a password,
// and serves as soon as the store answers.
func TestDiscoveryServeProbes(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	var cases sync.WaitGroup
	for _, args := range [][]string{nil, {"--user=root:secret"}} {
		cases.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			log := &endAt{text: "serving", end: cancel}
			code := runIsolated(ctx, t, append([]string{"elastic-etcd", "discovery", "serve", "--listen=127.0.0.1:0", "--endpoints=http://127.0.0.1:1"}, args...), nil, io.Discard, log)
			cancel()
			if first, _, _ := strings.Cut(log.String(), "\n"); code != 0 || !strings.Contains(first, " warning ") || !strings.Contains(first, "connection refused") {
				t.Errorf("%q: exit code %d: %s", args, code, log.String())
			}
		})
	}

	cases.Wait()
}

func isDate(s string) bool {
	_, err := time.Parse(time.RFC3339, s)
	return err == nil
}

// endAt is a log writer that cancels the run when a given text is logged.
type endAt struct {
	bytes.Buffer
	text string
	end  func()
}

func (e *endAt) Write(line []byte) (int, error) {
	if strings.Contains(string(line), e.text) {
		e.end()
	}
	return e.Buffer.Write(line)
}

// TestDiscoveryServeDamaged checks that a damaged database is reported as a failure that needs an operator.
func TestDiscoveryServeDamaged(t *testing.T) {
	page := int64(os.Getpagesize())
	for _, size := range []int64{1, page, 2*page - 1, 2 * page} {
		path := filepath.Join(t.TempDir(), "d.db")
		store, err := server.Open(path)
		if err == nil {
			err = store.Close()
		}
		if err := errors.Join(err, os.Truncate(path, size)); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr := elastic(t, nil, "discovery", "serve", "--listen=127.0.0.1:0", "--data="+path)
		if code != 78 || stdout != "" || !strings.Contains(stderr, "the file "+path+" is damaged: restore it from a copy") {
			t.Errorf("%d bytes: exit code %d, %q, %q", size, code, stdout, stderr)
		}
	}
}

// TestDiscoveryServeForeign: the service refuses to open etcd's own database.
func TestDiscoveryServeForeign(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, nil)
	if err == nil {
		err = errors.Join(db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("members")); return err }), db.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := elastic(t, nil, "discovery", "serve", "--listen=127.0.0.1:0", "--data="+path)
	if code != 78 || stdout != "" || !strings.Contains(stderr, path+": not a discovery store") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

// TestQuotaFlags: an address has a quota, except behind a load balancer. Explicit flags always take
// precedence.
func TestQuotaFlags(t *testing.T) {
	for _, c := range []struct {
		env  []string
		args string
		want server.Quota
	}{
		{nil, "", server.Quota{Tokens: 2000, Bytes: server.Eighth}},
		{nil, "--address-tokens=0 --address-limit=0", server.Quota{}},
		{nil, "--address-tokens=5 --address-limit=3", server.Quota{Tokens: 5, Bytes: 3 << 20}},
		{nil, "--rate=0", server.Quota{}},
		{nil, "--rate=0 --address-tokens=5", server.Quota{Tokens: 5}},
		{[]string{"ELASTIC_ETCD_DISCOVERY_ADDRESS_LIMIT=7"}, "--rate=0", server.Quota{Bytes: 7 << 20}},
	} {
		cmd := &discoveryServeCmd{app: newApp(input{env: c.env}, nil, nil)}
		limits := &cli.Command{Flags: cmd.limitFlags(), Action: func(context.Context, *cli.Command) error { return nil }}
		err := limits.Run(t.Context(), append([]string{"serve"}, strings.Fields(c.args)...))
		if got := cmd.service.Quota(); err != nil || got != c.want {
			t.Errorf("%q %s: %+v, %v; want %+v", c.env, c.args, got, err, c.want)
		}
	}
}
