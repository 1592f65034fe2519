package systemd

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
)

// ignition is where Debian installs Ignition.
const ignition = "/usr/lib/dracut/modules.d/30ignition/ignition"

// Ignite creates the files of a host from the text of a Butane file, with the real Butane and Ignition. dir has its
// local files.
func (f *Fleet) Ignite(dir, text string) (disk string) {
	f.Helper()
	work := f.TempDir()
	if err := os.WriteFile(work+"/host.bu", []byte(text), 0o644); err != nil {
		f.Fatal(err)
	}
	f.RunLocal(f.BuildButane(work), "--strict", "--files-dir", dir, "--output", work+"/host.ign", work+"/host.bu")
	f.RunLocal(repo.Path("contrib/check/ignite.sh"), work+"/disk", work+"/host.ign")
	return work + "/disk"
}

// BuildButane builds the command butane in a directory. It skips the test if Ignition is missing.
func (f *Fleet) BuildButane(dir string) string {
	f.Helper()
	need.Programs(f, "a host from a Butane file", ignition)
	f.RunLocal("go", "build", "-C", repo.Path("contrib/check"), "-o", dir+"/butane", "github.com/coreos/butane/internal")
	return dir + "/butane"
}

// ServeDirectory serves a directory to Ignition, and returns its URL.
func (f *Fleet) ServeDirectory(dir string) string {
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	f.Cleanup(server.Close)
	return server.URL
}

// Example returns a file of contrib as it is in a release, with a token. A Butane file downloads that release from this
// test.
func (f *Fleet) Example(file, token string) string {
	f.Helper()
	dir, url := f.TempDir(), ""
	if strings.HasSuffix(file, ".bu") {
		url = f.ServeDirectory(dir)
	}

	for _, arch := range []string{"amd64", "arm64"} {
		f.RunLocal("ln", "-s", f.Elastic, dir+"/elastic-etcd-v1-linux-"+arch)
	}

	if strings.HasSuffix(file, "-merge.bu") || strings.HasSuffix(file, "-fixed.bu") {
		f.RunLocal("env", "RELEASE_URL="+url, repo.Path("packaging/ignition.sh"), "v1", dir)
	}

	f.Pipe(os.DevNull, dir, "sh", "-c", "sha256sum elastic-etcd-* >SHA256SUMS")
	text := f.Pipe(repo.Path("contrib/")+file, ".", "env", "RELEASE_URL="+url, repo.Path("packaging/fill.sh"), "v1", dir+"/SHA256SUMS", token)
	return strings.ReplaceAll(text, earlierReleaseURL, url)
}

// earlierReleaseURL is what the examples of earlier releases have in place of @RELEASE_URL@. No test may download from it.
const earlierReleaseURL = "https://github.com/sttts/elastic-etcd/releases/download/v1"

// Pipe runs a command in a directory, with a file as standard input.
func (f *Fleet) Pipe(input, dir string, argv ...string) string {
	f.Helper()
	in, err := os.Open(input)
	if err != nil {
		f.Fatal(err)
	}
	defer in.Close()

	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Stdin = dir, in
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("%q: %v: %s", argv, err, stderr.String())
	}

	return string(out)
}

// EnablePodman lets the podman of a machine that is off run quadlets.
func EnablePodman(m *machine.Machine) {
	// A test machine masks the distribution's generators.
	m.Link("/usr/libexec/podman/quadlet", "/etc/systemd/system-generators/quadlet")

	const storage = `[storage]
driver = "vfs"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"
`
	m.Write("/etc/containers/storage.conf", storage, 0o644)

	// A test machine may lack the pids controller, and has no firewall.
	m.Write("/etc/containers/containers.conf", "[containers]\npids_limit = 0\nnetns = \"host\"\n", 0o644)
}
