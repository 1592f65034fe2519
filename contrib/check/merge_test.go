package check

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// servedRelease is a release on a web server, with small files in place of the binaries.
type servedRelease struct {
	dir, url string
	work     string // a directory with butane and etcd.secret
}

// serveRelease skips the test unless Ignition can run here.
func serveRelease(t *testing.T) servedRelease {
	t.Helper()
	need(t, "/usr/lib/dracut/modules.d/30ignition/ignition", "ignition")
	need(t, "systemctl", "systemd")
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: Ignition sets the owners of files, which takes root")
	}

	r := servedRelease{dir: t.TempDir(), work: t.TempDir()}
	server := httptest.NewServer(http.FileServer(http.Dir(r.dir)))
	t.Cleanup(server.Close)
	r.url = server.URL
	for _, arch := range []string{"amd64", "arm64"} {
		write(t, r.path("linux-"+arch), 0o755, "the binary for "+arch)
	}

	shell(t, `RELEASE_URL=$2 ../../packaging/ignition.sh "$0" "$1" && ../../packaging/sums.sh "$0" "$1"`, version, r.dir, r.url)
	shell(t, `go build -o "$0/butane" github.com/coreos/butane/internal`, r.work)
	write(t, r.work+"/etcd.secret", 0o600, "the secret\n")
	return r
}

func (r servedRelease) path(name string) string {
	return filepath.Join(r.dir, "elastic-etcd-"+version+"-"+name)
}

func (r servedRelease) sum(t *testing.T, name string) string {
	t.Helper()
	return sums(t, r.dir)[filepath.Base(r.path(name))]
}

// example returns a file of contrib as it is in this release.
func (r servedRelease) example(t *testing.T, file string) string {
	t.Helper()
	return shell(t, `RELEASE_URL=$2 ../../packaging/fill.sh "$0" "$1/SHA256SUMS" "$3" <"../$4"`, version, r.dir, r.url, token, file)
}

// ignite runs Butane and Ignition. It returns the disk of the host, and Ignition's log if it has failed.
func (r servedRelease) ignite(t *testing.T, text string) (disk, failure string) {
	t.Helper()
	write(t, r.work+"/host.bu", 0o644, text)
	shell(t, `cd "$0" && ./butane --strict --files-dir . host.bu >host.ign`, r.work)
	disk = t.TempDir()
	if _, stderr, code := run(t, exec.Command("./ignite.sh", disk, r.work+"/host.ign")); code != 0 {
		return disk, "ignite.sh has failed: " + stderr
	}
	return disk, ""
}

func (r servedRelease) disk(t *testing.T, text string) string {
	t.Helper()
	disk, failure := r.ignite(t, text)
	if failure != "" {
		t.Fatal(failure)
	}
	return disk
}

// TestMerge runs the real Ignition on the short files, which merge the rest from a release. The e2e tests boot such hosts.
func TestMerge(t *testing.T) {
	r := serveRelease(t)
	for _, host := range []struct{ system, short, whole, binary string }{
		{"flatcar", flatcarMerge, flatcarFile, "/opt/bin/elastic-etcd"},
		{"fcos", fcosMerge, fcosFile, "/usr/local/bin/elastic-etcd"},
	} {
		short := r.example(t, host.short)
		t.Run(host.system+" has all of the whole file", func(t *testing.T) {
			whole, merged := r.disk(t, r.example(t, host.whole)), r.disk(t, short)
			shell(t, `sed -i /^ELASTIC_ETCD_DISCOVERY=/d "$0/etc/elastic-etcd/elastic-etcd.conf"`, whole)
			// Ignition's own files differ, because they list the time and the enabled units.
			differences := shell(t, `diff -r --no-dereference -x '*ignition*' "$0" "$1" | grep -v "^Only in $1" || true`, whole, merged)
			if differences != "" {
				t.Error(differences)
			}
		})
		t.Run(host.system+" on arm64, outside a group", func(t *testing.T) {
			disk := r.disk(t, strings.NewReplacer(
				"-amd64.ign", "-arm64.ign", r.sum(t, host.system+"-amd64.ign"), r.sum(t, host.system+"-arm64.ign"),
			).Replace(regexp.MustCompile(`.*-group\.ign"\n.*\n`).ReplaceAllString(short, "")))
			if binary := bytesOf(t, disk+host.binary); binary != "the binary for arm64" {
				t.Errorf("the host has %s", binary)
			}
			settings := shell(t, `cd "$0/etc/elastic-etcd" && grep -hv '^#' *.conf *.conf.d/*`, disk)
			if !strings.Contains(settings, "SNAPSHOT_RECIPIENT=") || strings.Contains(settings, "GROUP") || strings.Contains(settings, "METRICS") {
				t.Errorf("the host has the settings\n%s", settings)
			}
		})
		for _, name := range []string{host.system + "-amd64.ign", "group.ign", "linux-amd64"} {
			t.Run(host.system+" with a changed "+name, func(t *testing.T) {
				original := bytesOf(t, r.path(name))
				write(t, r.path(name), 0o644, original+"\n")
				defer write(t, r.path(name), 0o644, original)
				disk, failure := r.ignite(t, short)
				if _, err := os.Stat(disk + host.binary); err == nil || !strings.Contains(failure, "hash verification failed") {
					t.Errorf("Ignition has not refused the file: %s", failure)
				}
			})
		}
	}
}

// TestFixedHosts runs the real Ignition on the files for fixed addresses. The e2e tests boot such hosts.
func TestFixedHosts(t *testing.T) {
	r := serveRelease(t)
	for _, file := range []string{flatcarFixed, fcosFixed} {
		disk := r.disk(t, r.example(t, file))

		settings := shell(t, `cd "$0/etc/elastic-etcd" && grep -hv '^#' *.conf *.conf.d/*`, disk)
		for _, want := range []string{"_HOSTS=" + fixedHosts, "_BOOTSTRAP_WHEN_EMPTY=true", "_SNAPSHOT_EVERY=auto"} {
			if !strings.Contains(settings, want+"\n") {
				t.Errorf("%s: the host lacks %s:\n%s", file, want, settings)
			}
		}
		for _, unwanted := range []string{"DISCOVERY", "GROUP", "INITIAL_CLUSTER_STATE"} {
			if strings.Contains(settings, unwanted) {
				t.Errorf("%s: the host has %s:\n%s", file, unwanted, settings)
			}
		}

		shell(t, `cd "$0/etc/systemd/system/timers.target.wants" && ls elastic-etcd-maintain.timer elastic-etcd-snapshot.timer`, disk)
	}
}

// withBucket uncomments the lines for the bucket in an example for fixed addresses.
func withBucket(example string) string {
	return regexp.MustCompile(`(?m)^( +)#(- |  )`).ReplaceAllString(example, "$1$2")
}

// TestFixedHostsWithBucket checks that the lines reach the host, and are not lost to a file of the release or of setup.
func TestFixedHostsWithBucket(t *testing.T) {
	const settingsFile = "/etc/elastic-etcd/elastic-etcd.conf.d/10-bucket.conf"
	const settings = "ELASTIC_ETCD_SNAPSHOT_BUCKET=\"@SNAPSHOT_BUCKET@\"\n" +
		"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=@SNAPSHOT_RECIPIENT@\n"
	const keysFile = "/etc/elastic-etcd/bucket-credentials"
	const keys = "[default]\naws_access_key_id = @ACCESS_KEY@\naws_secret_access_key = @SECRET_KEY@\n"

	for _, file := range []string{cloudInitFixed, cloudConfigFixed} {
		got := cloudConfigFiles(t, withBucket(filled(t, file)))
		if got[settingsFile] != settings || got[keysFile] != keys {
			t.Errorf("%s writes %q and %q, want %q and %q", file, got[settingsFile], got[keysFile], settings, keys)
		}
	}

	r := serveRelease(t)
	write(t, r.work+"/keys", 0o600, keys)
	for _, file := range []string{flatcarFixed, fcosFixed} {
		disk := r.disk(t, withBucket(r.example(t, file)))
		if got := bytesOf(t, disk+settingsFile) + bytesOf(t, disk+keysFile); got != settings+keys {
			t.Errorf("%s writes %q, want %q", file, got, settings+keys)
		}
	}
}

// TestManualShowsFixedHosts: the file to paste is the one that the tests boot.
func TestManualShowsFixedHosts(t *testing.T) {
	if !strings.Contains(read(t, "../docs/flatcar.md"), "```yaml\n"+read(t, flatcarFixed)+"```") {
		t.Errorf("docs/flatcar.md does not show %s", flatcarFixed)
	}
}
