package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// documented returns the command in a page's code blocks that begins with start. replace contains pairs of old and new
// strings, which are substituted in the command.
func documented(t *testing.T, page, start string, replace ...string) string {
	t.Helper()
	lines := regexp.MustCompile(`(?m)^[$#] (`+regexp.QuoteMeta(start)+`(?:.*\\\n)*.*)$`).FindAllStringSubmatch(read(t, "../"+page), -1)
	if len(lines) != 1 {
		t.Fatalf("%s has %d commands that start with %q", page, len(lines), start)
	}
	for i := 0; i < len(replace); i += 2 {
		if !strings.Contains(lines[0][1], replace[i]) {
			t.Fatalf("%s: no %q in %s", page, replace[i], lines[0][1])
		}
	}
	return strings.NewReplacer(replace...).Replace(lines[0][1])
}

// pasted returns the output that a page shows below a command. This module does not import
// docs/page: that would mix the product's dependencies with its own.
func pasted(t *testing.T, page, start string) string {
	t.Helper()
	_, rest, _ := strings.Cut(read(t, "../"+page), documented(t, page, start)+"\n")
	output, _, _ := strings.Cut(rest, "```")
	return output
}

// signed creates keys in a directory, as packaging/README.md describes, and returns the environment variables that make
// a release use them for signing.
func signed(t *testing.T, dir string) []string {
	t.Helper()
	if _, err := exec.LookPath("minisign"); err != nil {
		return nil // see TestVerify
	}

	public, secret := dir+"/elastic-etcd.pub", dir+"/elastic-etcd.key"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	command := documented(t, "packaging/README.md", "minisign -G", "packaging/elastic-etcd.pub", public, "elastic-etcd.key", secret)
	if stdout, stderr, code := run(t, exec.Command("sh", "-c", command)); code != 0 {
		t.Fatalf("%s: %d %s%s", command, code, stdout, stderr)
	}

	return []string{"MINISIGN_KEY=" + secret, "MINISIGN_PUB=" + public}
}

// TestVerify checks that the command in docs/reference/packages.md accepts a genuine release, and rejects anything else.
func TestVerify(t *testing.T) {
	need(t, "minisign", "minisign")
	from := released(t)
	binary := "elastic-etcd-" + version + "-linux-amd64"
	command := documented(t, "docs/reference/packages.md", "minisign -V")
	shown := strings.NewReplacer("v1.0.0", version, "elastic-etcd_1.0.0_amd64.deb", binary).Replace(pasted(t, "docs/reference/packages.md", "minisign -V"))
	for name, tt := range map[string]struct {
		change string // a shell command, which runs in the directory with the downloads
		want   string
	}{
		"as released":       {":", shown},
		"another binary":    {"echo >>" + binary, "FAILED"},
		"another checksum":  {"echo >>" + binary + "; sha256sum " + binary + " >SHA256SUMS", "verification failed"},
		"another version":   {"mv " + binary + " elastic-etcd-v1.2.4-linux-amd64", "no file was verified"},
		"another comment":   {"sed -i s/" + version + "/v1.2.4/ SHA256SUMS.minisig", "verification failed"},
		"another key":       {"minisign -G -W -f -p elastic-etcd.pub -s key", "key id"},
		"without signature": {"rm SHA256SUMS.minisig", "No such file"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command("sh", "-c", `cp "$0"/SHA256SUMS* "$0/$1" "$0.keys/elastic-etcd.pub" . && `+tt.change+" && "+command, from, binary)
			cmd.Dir = t.TempDir()
			stdout, stderr, code := run(t, cmd)
			if (code == 0) != (name == "as released") || !strings.Contains(stdout+stderr, tt.want) {
				t.Errorf("exits with %d and without %q: %s%s", code, tt.want, stdout, stderr)
			}
		})
	}
}

// TestWrongKey checks that a release cannot be signed with a key other than the one that users know.
func TestWrongKey(t *testing.T) {
	need(t, "minisign", "minisign")
	dir := t.TempDir()
	write(t, dir+"/SHA256SUMS", 0o644, "")
	keys, others := signed(t, dir+"/keys"), signed(t, dir+"/others")
	for _, env := range [][]string{{keys[0], others[1]}, {keys[0], "MINISIGN_PUB=" + dir + "/none"}, {"MINISIGN_KEY=" + dir + "/none", keys[1]}} {
		cmd := exec.Command("../../packaging/sign.sh", version, dir)
		cmd.Env = append(os.Environ(), env...)
		stdout, stderr, code := run(t, cmd)
		if _, err := os.Stat(filepath.Join(dir, "SHA256SUMS.minisig")); code == 0 || err == nil {
			t.Errorf("signed with %q: %s%s", env, stdout, stderr)
		}
	}
}
