//go:build unix

package discovery

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestSplitWords(t *testing.T) {
	for line, want := range map[string][]string{
		"":        nil,
		" \t\n":   nil,
		"a  b\tc": {"a", "b", "c"},
		`discover addrs "provider=aws tag_key=x y"`: {"discover", "addrs", "provider=aws tag_key=x y"},
		`a '' ""`:             {"a", "", ""},
		`a\ b 'c\d' "e\"f\g"`: {"a b", `c\d`, `e"f\g`},
		`'a|b;$c'"d|e"`:       {"a|b;$cd|e"},
		`"\$x" \$y \\`:        {"$x", "$y", `\`},
		`a*b ~ #c`:            {"a*b", "~", "#c"},
		"über'ü'":             {"überü"},
	} {
		if got, err := splitWords(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", line, got, err, want)
		}
	}

	for _, line := range []string{`a | b`, `a; b`, `a & b`, `a > b`, "`a`", `$(a)`, `$A`, `"$A"`, "\"`a`\"", `'a`, `"a`, `a\`} {
		if got, err := splitWords(line); err == nil {
			t.Errorf("%q: got %q, want an error", line, got)
		}
	}
}

func FuzzSplitWords(f *testing.F) {
	for _, line := range []string{`a 'b c' "d\"e" \f`, `a|b`, `"`, `\`} {
		f.Add(line)
	}

	f.Fuzz(func(t *testing.T, line string) {
		words, err := splitWords(line)
		if err != nil {
			return
		}
		var quoted []string
		for _, w := range words {
			quoted = append(quoted, "'"+strings.ReplaceAll(w, "'", `'\''`)+"'")
		}
		again, err := splitWords(strings.Join(quoted, " "))
		if err != nil || !slices.Equal(again, words) {
			t.Errorf("%q: %q became %q, %v", line, words, again, err)
		}
	})
}

func TestPeerAddress(t *testing.T) {
	for word, want := range map[string]string{
		"10.0.0.1":              "https://10.0.0.1:2380",
		"10.0.0.1:1":            "https://10.0.0.1:1",
		"n1.example.com":        "https://n1.example.com:2380",
		"n1:2379":               "https://n1:2379",
		"::1":                   "https://[::1]:2380",
		"[fd00::1]":             "https://[fd00::1]:2380",
		"[fd00::1]:7":           "https://[fd00::1]:7",
		"http://10.0.0.1:2380":  "http://10.0.0.1:2380",
		"http://10.0.0.1:2380/": "http://10.0.0.1:2380",
		"http://n1":             "http://n1:2380",
		"http://[::1]":          "http://[::1]:2380",
		"ftp://n1":              "", "http://n1/path": "", "http://u:p@n1": "", "-": "", "Error:": "", "a=b": "", "": "", "x\x1b[2J": "", "http://n1:2380?x": "",
		"$(reboot)": "", "n1,n2": "",
	} {
		if got, err := peerAddress(word, "https"); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", word, got, err, want)
		}
	}
}

// script returns a command line that runs these shell lines.
func script(t *testing.T, lines string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return "/bin/sh " + path
}

func TestCommand(t *testing.T) {
	for _, name := range []string{"ELASTIC_ETCD_USER", "ELASTIC_ETCD_PASSWORD", "ELASTIC_ETCD_DISCOVERY_PASSWORD", "ELASTIC_ETCD_DISCOVERY_SECRET",
		"ETCD_INITIAL_CLUSTER_TOKEN", "CREDENTIALS_DIRECTORY", "AWS_SECRET_ACCESS_KEY"} {
		t.Setenv(name, "hidden")
	}

	for name, c := range map[string]struct {
		line string
		urls []string
		says string // part of the error, "" for no error
	}{
		"addresses":          {"/bin/echo '10.0.0.1  10.0.0.2:1\nhttp://n3:2'", []string{"http://10.0.0.1:2380", "http://10.0.0.2:1", "http://n3:2"}, ""},
		"nothing":            {"true", nil, `"true" printed no addresses`},
		"no shell":           {"/bin/echo '$HOME'", nil, `"$HOME", which is not an address`},
		"a password":         {"/bin/echo http://u:s3c/ret@10.0.0.1:2380", nil, `its output has "xxxxx@10.0.0.1:2380", which`},
		"one in no URL":      {"/bin/echo u:s3cret@10.0.0.1:2380", nil, `its output has "xxxxx@10.0.0.1:2380", which`},
		"one on stderr":      {script(t, "echo 'http://u:s3c/ret@h fails' >&2; exit 1"), nil, `"http://xxxxx@h fails"`},
		"some are not":       {"/bin/echo oops! 10.0.0.1", []string{"http://10.0.0.1:2380"}, `"oops!"`},
		"no such program":    {"/no/such/program", nil, "no such file"},
		"not on the path":    {"no-such-program-anywhere", nil, "executable file not found"},
		"fails":              {script(t, "echo 10.0.0.1; echo; echo 'no \x1b[2Jcredentials' >&2; echo more >&2; exit 3"), nil, `exit status 3: "no \x1b[2Jcredentials" "more"`},
		"logs first":         {script(t, "for i in 1 2 3 4 5; do echo [INFO] $i >&2; done; echo >&2; echo '[ERR] no credentials' >&2; exit 1"), nil, `exit status 1: "[INFO] 4" "[INFO] 5" "[ERR] no credentials"`},
		"logs much first":    {script(t, "yes oops | head -c 1000000 >&2; echo '[ERR] no credentials' >&2; exit 1"), nil, `"oops" "oops" "[ERR] no credentials"`},
		"a long line":        {script(t, "(printf 'http://u:s3c/ret'; yes s3c/ret | head -c 5000 | tr -d '\\n'; echo '@h fails') >&2; exit 1"), nil, `exit status 1: "fails"`},
		"nothing, with why":  {script(t, "echo 'no instance matches' >&2"), nil, `printed no addresses: "no instance matches"`},
		"fails in silence":   {"false", nil, "exit status 1"},
		"too much":           {script(t, "yes 10.0.0.1"), nil, "more than 65536 bytes"},
		"too many":           {script(t, "for i in $(seq 257); do echo 10.0.0.1; done"), nil, "257 addresses"},
		"much on stderr":     {script(t, "yes oops | head -c 1000000 >&2; echo 10.0.0.1"), []string{"http://10.0.0.1:2380"}, ""},
		"passwords are kept": {script(t, "if env | grep hidden; then exit 1; fi; echo n1"), []string{"http://n1:2380"}, ""},
		"stdin is empty":     {script(t, "cat; echo n1"), []string{"http://n1:2380"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			cmd, err := NewCommand(c.line, "http")
			if err != nil {
				t.Fatal(err)
			}
			h := cmd.Hint(t.Context())
			if h.Source != "-discovery-command" || !strings.Contains(h.Error, c.says) || (h.Error == "") != (c.says == "") || strings.Contains(h.Error, "\x1b") || strings.Contains(h.Error, "s3c") {
				t.Errorf("got error %q, want %q", h.Error, c.says)
			}
			if !slices.Equal(h.PeerURLs, c.urls) {
				t.Errorf("got %q, want %q", h.PeerURLs, c.urls)
			}
		})
	}
}

// TestCommandWaitsBriefly: a child process that keeps the command's output open delays the result only briefly.
func TestCommandWaitsBriefly(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits")
	}
	t.Parallel()
	cmd, err := NewCommand(script(t, "sleep 60 & echo 10.0.0.1"), "http")
	if err != nil {
		t.Fatal(err)
	}
	cmd.grace = 300 * time.Millisecond
	if h := cmd.Hint(t.Context()); h.Error != "" || !slices.Equal(h.PeerURLs, []string{"http://10.0.0.1:2380"}) {
		t.Errorf("got %+v", h)
	}
}

// TestNewCommandRefuses: the error for a wrong command line hides the password of a
// URL.
func TestNewCommandRefuses(t *testing.T) {
	_, err := NewCommand("curl http://u:s3c/ret@h | sort", "http")
	if err == nil || !strings.Contains(err.Error(), `"curl http://xxxxx@h | sort": '|' needs a shell`) {
		t.Errorf("got %v", err)
	}
}

// TestCommandHangs: a hanging command is killed with all its children.
func TestCommandHangs(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	cmd, err := NewCommand(script(t, "sleep 1000 & echo $! >"+pid+"; wait"), "http")
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var child string
	go func() {
		defer cancel()
		child = written(ctx, pid)
	}()

	if h := cmd.Hint(ctx); !strings.Contains(h.Error, "context canceled") {
		t.Errorf("got %+v", h)
	}

	wantExited(t, child)
}

// TestCommandDeadline: if the caller's deadline passes, the error says so in plain words.
func TestCommandDeadline(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits")
	}

	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	cmd, err := NewCommand("sleep 1000", "http")
	if err != nil {
		t.Fatal(err)
	}

	if h := cmd.Hint(ctx); h.Error != `"sleep": it did not exit in time` {
		t.Errorf("got %+v", h)
	}
}

// TestCommandLeavesNoChildren: the children of a successful command are killed, too.
func TestCommandLeavesNoChildren(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	cmd, err := NewCommand(script(t, "sleep 1000 >/dev/null 2>&1 & echo $! >"+pid+"; echo 10.0.0.1"), "http")
	if err != nil {
		t.Fatal(err)
	}
	if h := cmd.Hint(t.Context()); h.Error != "" || len(h.PeerURLs) != 1 {
		t.Errorf("got %+v", h)
	}
	wantExited(t, written(t.Context(), pid))
}

func wantExited(t *testing.T, pid string) {
	t.Helper()
	state := fmt.Sprintf("/proc/%s/stat", pid)
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		b, err := os.ReadFile(state)
		if err != nil || strings.Contains(string(b), ") Z ") {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("what the command started still runs: %s", b)
		}
	}
}

// written waits for a line in a file.
func written(ctx context.Context, file string) string {
	for {
		if b, _ := os.ReadFile(file); strings.HasSuffix(string(b), "\n") {
			return strings.TrimSpace(string(b))
		}
		select {
		case <-ctx.Done():
			return ""
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// TestCommandResultIsCached: the command does not run again within a short time.
func TestCommandResultIsCached(t *testing.T) {
	count := filepath.Join(t.TempDir(), "count")
	cmd, err := NewCommand(script(t, "echo >>"+count+"; echo 10.0.0.1"), "http")
	if err != nil {
		t.Fatal(err)
	}
	var last joiner.Hint
	for range 3 {
		last = cmd.Hint(t.Context())
	}
	if b, _ := os.ReadFile(count); len(b) != 1 || len(last.PeerURLs) != 1 {
		t.Errorf("it ran %d times and said %+v", len(b), last)
	}
}

// TestCommandEnv: a command inherits a few common variables, and none of elastic-etcd's own.
func TestCommandEnv(t *testing.T) {
	keep := []string{"PATH=/bin", "HOME=/root", "LANG=C.UTF-8", "LC_ALL=C", "LC_TIME=C", "TZ=UTC", "https_proxy=http://p:1", "NO_PROXY=10.0.0.0/8"}
	drop := []string{"ELASTIC_ETCD_USER=root:hidden", "elastic_etcd_user=x", "PATHS=x", "LCX=x", "NOTIFY_SOCKET=/run/x", "LISTEN_FDS=1", "LD_PRELOAD=x", "=x", "x"}
	if got := commandEnv(slices.Concat(drop, keep, drop)); !slices.Equal(got, keep) {
		t.Errorf("got %q", got)
	}
	if got := commandEnv(nil); got == nil || len(got) != 0 {
		t.Errorf("of nothing: %#v", got)
	}
}
