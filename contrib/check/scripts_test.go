package check

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// script returns a script that an example writes on the host.
func script(t *testing.T, files map[string]string, path string) string {
	t.Helper()
	content := files[path]
	if !strings.HasPrefix(content, "#!/bin/sh\n") {
		t.Fatalf("%s is no script: %q", path, content)
	}
	return content
}

// hostFiles returns the files that an example writes, by path.
func hostFiles(t *testing.T, file string) map[string]string {
	t.Helper()
	switch file {
	case coreosFile, cloudInitFile:
		return cloudConfigFiles(t, filled(t, file))
	}
	return ignitionFiles(t, translate(t, filled(t, file)))
}

// TestFetch runs the download scripts, with a curl that has the binary.
func TestFetch(t *testing.T) {
	need(t, "sha256sum", "coreutils")
	for file, path := range map[string]string{
		coreosFile:    "/opt/bin/elastic-etcd-fetch",
		cloudInitFile: "/usr/local/sbin/elastic-etcd-fetch",
	} {
		text := script(t, hostFiles(t, file), path)
		again := strings.Contains(text, "exit 255") // it leaves it to systemd to try again
		good := "the binary\n"
		for _, tt := range []struct {
			name, there, served string
			code, fetches       int
			want                string
		}{
			{"nothing there", "", good, 0, 1, good},
			{"there already", good, good, 0, 0, good},
			{"another version there", "older\n", good, 0, 1, good},
			{"a wrong download", "", "evil\n", 78, 1, ""},
			{"a wrong download over an older one", "older\n", "evil\n", 78, 1, "older\n"},
		} {
			t.Run(file+" "+tt.name, func(t *testing.T) {
				dir := t.TempDir()
				sum := fmt.Sprintf("%x", sha256.Sum256([]byte(good)))
				s := strings.NewReplacer("/opt/bin", dir, "/usr/local/bin", dir, sumAMD64, sum, sumARM64, sum).Replace(text)
				write(t, dir+"/served", 0o644, tt.served)
				// The first try fails, as before the network is up.
				write(t, dir+"/curl", 0o755, "#!/bin/sh\n[ -e "+dir+"/tried ] || { touch "+dir+"/tried; exit 7; }\n"+
					"while [ \"$1\" != --output ]; do shift; done\ncp "+dir+"/served \"$2\"\necho \"$3\" >>"+dir+"/urls\n")
				write(t, dir+"/sleep", 0o755, "#!/bin/sh\n")
				if tt.there != "" {
					write(t, dir+"/elastic-etcd", 0o755, tt.there)
				}
				if again && tt.there != "" { // an upgrade by hand stays
					tt.code, tt.fetches, tt.want = 0, 0, tt.there
				}
				fetch := func() (stderr string, code int) {
					cmd := exec.Command("/bin/sh", "-c", s)
					cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
					_, stderr, code = run(t, cmd)
					return stderr, code
				}
				if again && tt.there == "" {
					if stderr, code := fetch(); code != 255 {
						t.Errorf("the first try ends with %d: %s", code, stderr)
					}
				}
				stderr, code := fetch()
				if code != tt.code {
					t.Errorf("ends with %d, not %d: %s", code, tt.code, stderr)
				}
				urls, _ := os.ReadFile(dir + "/urls")
				if n := strings.Count(string(urls), "\n"); n != tt.fetches {
					t.Errorf("%d downloads, not %d: %s", n, tt.fetches, urls)
				}
				for url := range strings.Lines(string(urls)) {
					if !strings.Contains(url, "/download/"+version+"/elastic-etcd-"+version+"-linux-") {
						t.Errorf("downloads %s", url)
					}
				}
				got, _ := os.ReadFile(dir + "/elastic-etcd")
				if string(got) != tt.want {
					t.Errorf("the binary is %q, not %q", got, tt.want)
				}
				if info, err := os.Stat(dir + "/elastic-etcd"); err == nil && info.Mode().Perm() != 0o755 {
					t.Errorf("mode %v", info.Mode())
				}
			})
		}
	}
}

// TestSecretStore runs the lines of docs/provisioning.md that fetch the secret. A store that fails leaves
// none, and the next start tries again.
func TestSecretStore(t *testing.T) {
	const start = "secret=/etc/elastic-etcd/secret\n"
	_, lines, _ := strings.Cut(read(t, "../docs/provisioning.md"), "```sh\n"+start)
	lines, _, _ = strings.Cut(lines, "```")
	dir := t.TempDir()
	fetch := func(store string) int {
		write(t, dir+"/aws", 0o755, "#!/bin/sh\n"+store)
		cmd := exec.Command("/bin/sh", "-euc", "secret="+dir+"/secret\n"+lines)
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		_, _, code := run(t, cmd)
		return code
	}
	if codes := [...]int{fetch("echo half; exit 1"), fetch("echo whole"), fetch("exit 1")}; codes != [...]int{255, 0, 0} {
		t.Errorf("three starts end with %v", codes)
	}
	if info, err := os.Stat(dir + "/secret"); err != nil || info.Mode().Perm() != 0o600 || bytesOf(t, dir+"/secret") != "whole\n" {
		t.Errorf("the secret is not there for root alone: %v, %v", info, err)
	}
}
