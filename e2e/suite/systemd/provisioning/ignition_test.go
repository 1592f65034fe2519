package provisioning

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestIgnition boots three hosts with the disks that Ignition creates from contrib's Flatcar file, one of them from an
// earlier release. They bootstrap a secure cluster. One host reboots, and one is lost and replaced. Until the
// replacement has joined, no other host may shut down. The test uses its own etcd unit instead of the distribution's.
func TestIgnition(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	dir, secret := withSecret(f)
	token := f.NewToken(3)
	disk := ignite(f, dir, example(f, "ignition/flatcar.bu", token))
	text := example(f, earlierExamples+"flatcar-without-generator.bu", token)
	earlier := ignite(f, dir, strings.Replace(text, "version: 1.1.0", "version: 1.0.0", 1)) // the newest that Debian's Ignition reads
	hosts := []*machine.Machine{flatcar(f, disk), flatcar(f, disk), flatcar(f, earlier)}
	for _, h := range hosts {
		h.Boot()
	}

	for _, h := range hosts {
		waitMember(h)
	}

	wantVoters(hosts[0], 3)
	wantWhatSecretGives(f, hosts[0], flatcarTLSDir, secret)
	wantResultOfSetup(f, hosts[0], "etcd-member.service")
	hosts[0].Reboot()
	waitMember(hosts[0])
	hosts[1].PowerOff()
	systemd.BeginHeldShutdown(hosts[0])
	fresh := flatcar(f, disk)
	fresh.Boot()
	waitMember(fresh)
	hosts[0].WaitOff()
	hosts[0].Boot()
	waitMember(hosts[0])
	wantVoters(fresh, 3)
}

// earlierExamples is the directory, relative to contrib, with the examples of earlier releases. Hosts were created from
// them, so they must never change.
const earlierExamples = "../e2e/suite/systemd/provisioning/testdata/userdata/"

const flatcarTLSDir = "/etc/ssl/certs/elastic-etcd"

func waitMember(m *machine.Machine) {
	m.WaitFor("etcd to be active", "etcd-member.service", func() error {
		_, err := m.Try("systemctl", "is-active", "etcd-member.service")
		return err
	})
}

// ignition is where Debian installs Ignition.
const ignition = "/usr/lib/dracut/modules.d/30ignition/ignition"

// ignite creates the files of a host from the text of a Butane file, with the real Butane and Ignition. dir has its
// local files.
func ignite(f *systemd.Fleet, dir, text string) (disk string) {
	f.Helper()
	work := f.TempDir()
	if err := os.WriteFile(work+"/host.bu", []byte(text), 0o644); err != nil {
		f.Fatal(err)
	}
	f.RunLocal(butane(f, work), "--strict", "--files-dir", dir, "--output", work+"/host.ign", work+"/host.bu")
	f.RunLocal(repo.Path("contrib/check/ignite.sh"), work+"/disk", work+"/host.ign")
	return work + "/disk"
}

// butane builds the command butane in a directory. It skips the test if Ignition is missing.
func butane(f *systemd.Fleet, dir string) string {
	f.Helper()
	need.Programs(f, "a host from a Butane file", ignition)
	f.RunLocal("go", "build", "-C", repo.Path("contrib/check"), "-o", dir+"/butane", "github.com/coreos/butane/internal")
	return dir + "/butane"
}

// serve serves a directory to Ignition, and returns its URL.
func serve(f *systemd.Fleet, dir string) string {
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	f.Cleanup(server.Close)
	return server.URL
}

// example is like filled, but shortens -dead-after, whose default of a minute is too long for a test.
func example(f *systemd.Fleet, file, token string) string {
	f.Helper()
	return regexp.MustCompile(`(?m)^( +)ELASTIC_ETCD_DISCOVERY=`).ReplaceAllString(filled(f, file, token), "${1}ELASTIC_ETCD_DEAD_AFTER=3s\n$0")
}

// filled returns a file of contrib as it is in a release, with a token. A Butane file downloads that release from this
// test.
func filled(f *systemd.Fleet, file, token string) string {
	f.Helper()
	dir, url := f.TempDir(), ""
	if strings.HasSuffix(file, ".bu") {
		url = serve(f, dir)
	}

	for _, arch := range []string{"amd64", "arm64"} {
		f.RunLocal("ln", "-s", f.Elastic, dir+"/elastic-etcd-v1-linux-"+arch)
	}

	if strings.HasSuffix(file, "-merge.bu") {
		f.RunLocal("env", "RELEASE_URL="+url, repo.Path("packaging/ignition.sh"), "v1", dir)
	}

	pipe(f, os.DevNull, dir, "sh", "-c", "sha256sum elastic-etcd-* >SHA256SUMS")
	text := pipe(f, repo.Path("contrib/")+file, ".", "env", "RELEASE_URL="+url, repo.Path("packaging/fill.sh"), "v1", dir+"/SHA256SUMS", token)
	return strings.ReplaceAll(text, earlierReleaseURL, url)
}

// earlierReleaseURL is what the examples of earlier releases have in place of @RELEASE_URL@. No test may download from it.
const earlierReleaseURL = "https://github.com/sttts/elastic-etcd/releases/download/v1"

// pipe runs a command in a directory, with a file as standard input.
func pipe(f *systemd.Fleet, input, dir string, argv ...string) string {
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

// flatcar installs a machine with these files on its disk.
func flatcar(f *systemd.Fleet, disk string) *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd") // for the queries of the test
	m.Write("/usr/lib/systemd/system/etcd-member.service", systemd.EtcdUnit, 0o644)
	m.CopyTree(disk)
	return m
}

// hasFlatcarUser adds the user etcd, with the ID that it has on Flatcar, to the users of a root.
func hasFlatcarUser(f *systemd.Fleet, m *machine.Machine, root string) {
	f.Helper()
	for file, line := range map[string]string{"/etc/passwd": "etcd:x:232:232::/var/lib/etcd:/usr/sbin/nologin\n", "/etc/group": "etcd:x:232:\n"} {
		others, err := os.ReadFile(root + file)
		if err != nil {
			f.Fatal(err)
		}
		m.Write(file, line+string(others), 0o644)
	}
}
