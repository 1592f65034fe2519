package check

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// TestFetch runs the download script for CoreOS, with a fake curl that delivers the binary.
func TestFetch(t *testing.T) {
	need(t, "sha256sum", "coreutils")
	text := cloudConfigFiles(t, filled(t, coreosFile))["/opt/bin/elastic-etcd-fetch"]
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
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			sum := fmt.Sprintf("%x", sha256.Sum256([]byte(good)))
			s := strings.NewReplacer("/opt/bin", dir, sumAMD64, sum, sumARM64, sum).Replace(text)
			write(t, dir+"/served", 0o644, tt.served)
			// The first try fails, as before the network is up.
			write(t, dir+"/curl", 0o755, "#!/bin/sh\n[ -e "+dir+"/tried ] || { touch "+dir+"/tried; exit 7; }\n"+
				"while [ \"$1\" != --output ]; do shift; done\ncp "+dir+"/served \"$2\"\necho \"$3\" >>"+dir+"/urls\n")
			write(t, dir+"/sleep", 0o755, "#!/bin/sh\n")
			if tt.there != "" {
				write(t, dir+"/elastic-etcd", 0o755, tt.there)
			}

			cmd := exec.Command("/bin/sh", "-c", s)
			cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
			_, stderr, code := run(t, cmd)
			if code != tt.code {
				t.Errorf("exits with %d, not %d: %s", code, tt.code, stderr)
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

// TestSecretStore runs the command of docs/flatcar.md that fetches the secret, with a store that
// fails once.
func TestSecretStore(t *testing.T) {
	_, rest, _ := strings.Cut(read(t, "../docs/flatcar.md"), "## Keep the secret out of user data")
	_, rest, _ = strings.Cut(rest, "```yaml\n")
	block, _, _ := strings.Cut(rest, "```")
	var commands []string
	if err := yaml.Unmarshal([]byte(block), &commands); err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	write(t, dir+"/aws", 0o755, "#!/bin/sh\n[ ! -e failed ] || exec echo whole\ntouch failed; echo half; exit 1")
	write(t, dir+"/sleep", 0o755, "#!/bin/sh\n")
	shell(t, `cd "$0" && PATH=$0:$PATH`+"\n"+strings.ReplaceAll(strings.Join(commands, "\n"), "/run/", ""), dir)
	if info, err := os.Stat(dir + "/etcd.secret"); err != nil || info.Mode().Perm() != 0o600 || bytesOf(t, dir+"/etcd.secret") != "whole\n" {
		t.Errorf("the secret is not there for root alone: %v, %v", info, err)
	}
}
