package cli

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/command/explain"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// clock matches the time of a decision, which is shown in the zone of this machine.
var clock = regexp.MustCompile(`2026-12-1\d \d\d:\d\d:\d\d \S+`)

// TestExplainRemoval compares the output that an operator sees with testdata/removal.txt. -update rewrites that file.
func TestExplainRemoval(t *testing.T) {
	code, got, stderr := elastic(t, nil, "explain", "testdata/removal.json")
	if code != 0 || stderr != "" {
		t.Fatalf("exit code %d, %s", code, stderr)
	}

	got = clock.ReplaceAllString(got, "TIME")
	const golden = "testdata/removal.txt"
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if want, err := os.ReadFile(golden); err != nil || got != string(want) {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}
}

// TestStaysReadable checks that files from the first release that wrote them can still be read, and lead to the same
// decisions. Do not regenerate these files.
func TestStaysReadable(t *testing.T) {
	for file, steps := range map[string]string{
		"testdata/removal.json": "remove full-dead",
		"testdata/plan.json":    "claim intent-claim, remove full-dead, add room, forget join-over, emit join-listed",
	} {
		_, stdout, stderr := elastic(t, nil, "explain", "-o=json", file)
		var output struct{ Decisions []explain.Decision }
		if err := json.Unmarshal([]byte(stdout), &output); err != nil || len(output.Decisions) != 1 {
			t.Fatalf("%s: %v, %s%s", file, err, stdout, stderr)
		}
		d := output.Decisions[0]
		var now []string
		for _, plan := range d.Now {
			now = append(now, string(plan.Step)+" "+string(plan.Reason))
		}
		if got := strings.Join(now, ", "); d.Replay != explain.ReplaySame || got != steps || len(d.Otherwise) == 0 {
			t.Errorf("%s: %s: %s, want %s", file, d.Replay, got, steps)
		}
		if code, stdout, stderr := elastic(t, nil, "plan", "--observation="+file); code != 0 || !strings.Contains(stdout, "full-dead") {
			t.Errorf("plan --observation=%s: exit code %d, %s%s", file, code, stdout, stderr)
		}
	}
}

// TestTooLarge checks that a forged file cannot exhaust the memory.
func TestTooLarge(t *testing.T) {
	t.Parallel()
	for _, text := range []string{strings.Repeat(" ", decisionlog.MaxBytes+1), `{"observation":{"clusters":[` + strings.Repeat("{},", decisionlog.MaxObjects) + "{}]}}"} {
		file := filepath.Join(t.TempDir(), "large.json")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, _, stderr := elastic(t, nil, "explain", file); code != exit.CodeUsage || !strings.Contains(stderr, "too large") {
			t.Errorf("exit code %d, %s", code, stderr)
		}
	}
}

// changed returns a copy of a file in which old is replaced with text.
func changed(t *testing.T, file, old, text string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(b), old) {
		t.Fatalf("%v, %q in %s", err, old, file)
	}
	to := filepath.Join(t.TempDir(), "changed.json")
	if err := os.WriteFile(to, []byte(strings.ReplaceAll(string(b), old, text)), 0o600); err != nil {
		t.Fatal(err)
	}
	return to
}

// TestDecidesOtherwise checks that explain reports it if this version would decide differently from the recorded run.
func TestDecidesOtherwise(t *testing.T) {
	file := changed(t, "testdata/removal.json", `"dead_after": "3s"`, `"dead_after": "5s"`)
	if _, stdout, _ := elastic(t, nil, "explain", file); !strings.Contains(stdout, "DIFFERENT: this version") || !strings.Contains(stdout, "would watch (watch-members)") {
		t.Errorf("got\n%s", stdout)
	}
}

// TestTimeline checks that the page shows the whole run, and that it runs no script and loads no resource, whatever the
// members are named.
func TestTimeline(t *testing.T) {
	file := changed(t, "testdata/removal.json", `"name": "n3"`, `"name": "<script src=http://h>alert('\"&')</script>\u202e"`)
	code, page, stderr := elastic(t, nil, "explain", "-o=html", file)
	if code != 0 || strings.Contains(page, "<script") || strings.Contains(page, "\u202e") {
		t.Errorf("exit code %d, %s%s", code, stderr, page)
	}

	const witness = "<dt>witnesses</dt><dd>member beabe2e4cd4f501a at http://10.0.0.1:2379"
	for _, part := range []string{"host n4 removes member &lt;script", `class="silent"`, witness, "</html>"} {
		if !strings.Contains(page, part) {
			t.Errorf("%q is not in %s", part, page)
		}
	}

	for _, link := range regexp.MustCompile(`(?i)<[^>]*\s(src|href)\s*=[^>]*>`).FindAllString(page, -1) {
		if link != `<link rel="icon" href="data:,">` {
			t.Errorf("the page loads %s", link)
		}
	}

	_, rest, _ := strings.Cut(page, "<style>")
	style, _, _ := strings.Cut(rest, "</style>")
	sum := sha256.Sum256([]byte(style))
	if policy := "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"; !strings.Contains(html.UnescapeString(page), policy) {
		t.Errorf("no %s in %s", policy, page)
	}
}

// TestPicture: docs/removal.svg is the timeline of a removal. -update writes it.
func TestPicture(t *testing.T) {
	zone := time.Local
	time.Local = time.UTC
	defer func() { time.Local = zone }()
	_, page, _ := elastic(t, nil, "explain", "-o=html", "testdata/removal.json")
	style := regexp.MustCompile(`(?s)<style>(.*)</style>`).FindStringSubmatch(page)[1]
	got := regexp.MustCompile(`(?s)<svg.*</svg>\n`).FindString(page)
	got = strings.Replace(got, ">\n", ">\n<style>\n"+style+"</style>\n", 1)
	const golden = "../../docs/removal.svg"
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if want, err := os.ReadFile(golden); err != nil || got != string(want) {
		t.Errorf("%v, got\n%s\nwant\n%s", err, got, want)
	}
}

// TestHistory: a run saves its final decision, without the token.
func TestHistory(t *testing.T) {
	t.Parallel()
	dir, discovery := filepath.Join(t.TempDir(), "new"), deadDiscovery(t)
	run := []string{"-history-dir=" + dir, "-name=n1", "-discovery=" + discovery, "-timeout=300ms", "-dead-after=200ms", "-data-dir=" + t.TempDir()}
	if code, _, stderr := elastic(t, nil, run...); code != 75 || strings.Contains(stderr, "explain") {
		t.Errorf("exit code %d, %s", code, stderr)
	}

	_, stdout, stderr := elastic(t, nil, "explain", "-history-dir="+dir, "--member=n1", "--since=1h")
	if !strings.Contains(stdout, "host n1 stops waiting and exits with status 75") || !strings.Contains(stdout, "discovery-unreachable") || strings.Contains(stdout, filepath.Base(discovery)) {
		t.Errorf("explain prints %s%s", stdout, stderr)
	}

	if _, stdout, _ := elastic(t, nil, "explain", "-history-dir="+dir, "--member=n2"); !strings.Contains(stdout, "run this on the host that joined") {
		t.Errorf("of another member it prints %s", stdout)
	}

	files, _ := filepath.Glob(dir + "/*/*.json")
	if text, err := os.ReadFile(strings.Join(files, "")); err != nil || strings.Contains(string(text), filepath.Base(discovery)) {
		t.Errorf("%v, the file has %s", err, text)
	}
}

// TestHistoryFails: an unwritable history directory causes one warning, and has no other effect.
func TestHistoryFails(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := elastic(t, nil, "-history-dir="+file, "-name=n1", "-discovery="+deadDiscovery(t), "-timeout=300ms", "-dead-after=200ms", "-data-dir="+t.TempDir())
	if code != 75 || strings.Count(stderr, "explain will not show this run") != 1 {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}
