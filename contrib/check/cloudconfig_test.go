package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coreos/coreos-cloudinit/config"
	"github.com/coreos/coreos-cloudinit/config/validate"
	"gopkg.in/yaml.v3"
)

// cloudConfigFiles returns the write_files of a cloud-config.
func cloudConfigFiles(t *testing.T, text string) map[string]string {
	t.Helper()
	c, err := config.NewCloudConfig(text)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, f := range c.WriteFiles {
		files[f.Path] = f.Content
	}
	return files
}

// substituted replaces variables as coreos-cloudinit does before it parses the text.
func substituted(text string) string {
	return strings.ReplaceAll(text, "$private_ipv4", "10.0.0.7")
}

func TestCoreOSValidates(t *testing.T) {
	for name, text := range map[string]string{
		"as it is": read(t, coreosFile), "filled in": filled(t, coreosFile), "substituted": substituted(filled(t, coreosFile)),
		"Flatcar as it is": read(t, cloudConfigFixed), "Flatcar filled in": filled(t, cloudConfigFixed),
		"Flatcar with a bucket": withBucket(filled(t, cloudConfigFixed)),
	} {
		report, err := validate.Validate([]byte(text))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, entry := range report.Entries() {
			// The last releases of CoreOS had no etcd2. The file is for older ones.
			if strings.Contains(entry.String(), "warning: deprecated key \"etcd2\"") {
				continue
			}
			t.Errorf("%s: %v", name, entry)
		}
	}
}

// TestFlatcarReadsAllKeys decodes the files as Flatcar's fork of coreos-cloudinit does. It uses the same types, but
// does not turn the hyphens in keys into underscores, and silently ignores the keys that it then does not know.
func TestFlatcarReadsAllKeys(t *testing.T) {
	for _, file := range []string{coreosFile, cloudConfigFixed} {
		decoder := yaml.NewDecoder(strings.NewReader(substituted(filled(t, file))))
		decoder.KnownFields(true)
		if err := decoder.Decode(&config.CloudConfig{}); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestFlatcarFirstBootUnit(t *testing.T) {
	c, err := config.NewCloudConfig(filled(t, cloudConfigFixed))
	if err != nil {
		t.Fatal(err)
	}

	unit := c.CoreOS.Units[0]
	verify(t, map[string]string{unit.Name: unit.Content}, "/opt/bin/elastic-etcd-first-boot")
}

// TestFlatcarFirstBootChecksDownload gives the script a download with a wrong checksum.
func TestFlatcarFirstBootChecksDownload(t *testing.T) {
	need(t, "sha256sum", "coreutils")
	script := cloudConfigFiles(t, filled(t, cloudConfigFixed))["/opt/bin/elastic-etcd-first-boot"]
	download, _, _ := strings.Cut(script, "install -d") // the rest would change this machine

	dir := t.TempDir()
	write(t, dir+"/curl", 0o755, "#!/bin/sh\necho other >"+dir+"/elastic-etcd.new\n")
	cmd := exec.Command("/bin/sh", "-c", strings.ReplaceAll(download, "/opt/bin", dir))
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))

	if stdout, stderr, code := run(t, cmd); code == 0 {
		t.Errorf("the script goes on: %s%s", stdout, stderr)
	}
	if _, err := os.Stat(dir + "/elastic-etcd"); err == nil {
		t.Error("the download is installed")
	}
}

func TestCoreOSUnits(t *testing.T) {
	c, err := config.NewCloudConfig(substituted(filled(t, coreosFile)))
	if err != nil {
		t.Fatal(err)
	}

	if got := c.CoreOS.Etcd2.ListenPeerURLs; got != "http://10.0.0.7:2380" {
		t.Errorf("etcd2 listens for peers at %q", got)
	}

	units := map[string]string{"etcd2.service": coreosEtcd2}
	for _, u := range c.CoreOS.Units {
		if u.Content != "" {
			units[u.Name] = u.Content
		}
		for _, d := range u.DropIns {
			units[u.Name+".d/"+d.Name] = d.Content
		}
	}

	if len(units) != 3 {
		t.Errorf("units are %v", units)
	}

	verify(t, units, "/opt/bin/elastic-etcd", "/opt/bin/elastic-etcd-fetch", "/usr/bin/etcd2")

	// The systemd of CoreOS refuses a oneshot with Restart=, and has no ExecCondition=.
	if text := units["elastic-etcd.service"]; strings.Contains(text, "\nRestart=") || strings.Contains(text, "ExecCondition") {
		t.Errorf("elastic-etcd.service is not for systemd 241:\n%s", text)
	}

	want := "/opt/bin/elastic-etcd apply --unit=etcd2.service --data-dir=/var/lib/etcd2 --name=10.0.0.7 --initial-advertise-peer-urls=http://10.0.0.7:2380 --discovery=" + token + ";"
	if script := shellLine(t, units["elastic-etcd.service"]); !strings.Contains(script, want) {
		t.Errorf("no %q in %s", want, script)
	}
}

func TestCloudInitSchema(t *testing.T) {
	need(t, "cloud-init", "cloud-init")
	for name, text := range map[string]string{
		"as-it-is": read(t, cloudInitFile), "filled-in": filled(t, cloudInitFile), "service": read(t, serviceFile), "tls": read(t, tlsInitFile),
		"fixed": read(t, cloudInitFixed), "fixed-with-bucket": withBucket(read(t, cloudInitFixed)),
	} {
		file := write(t, filepath.Join(t.TempDir(), name), 0o644, text)
		stdout, stderr, code := run(t, exec.Command("cloud-init", "schema", "--config-file", file))
		if code != 0 || !strings.Contains(stdout, "Valid") {
			t.Errorf("%s: %d %s%s", name, code, stdout, stderr)
		}
	}
}

// TestCloudInitSecret runs the command in the comment, with the two lines of a rotation.
func TestCloudInitSecret(t *testing.T) {
	const secrets = "# old\nelastic-etcd-1-old\n\"elastic-etcd-1-new\"\n"
	for _, file := range []string{cloudInitFile, cloudInitFixed, cloudConfigFixed} {
		dir, text := t.TempDir(), filled(t, file)
		write(t, filepath.Join(dir, filepath.Base(file)), 0o644, text)
		write(t, dir+"/etcd.secret", 0o600, secrets)
		shell(t, `cd "$0" && sed -n 's/^#   //p' "$1" | sh -e`, dir, filepath.Base(file))
		userData := bytesOf(t, dir+"/user-data")
		if got := cloudConfigFiles(t, userData)["/run/etcd.secret"]; got != secrets || strings.Count(userData, "elastic-etcd-1-new") != 1 {
			t.Errorf("the host gets the secret %q from\n%s", got, userData)
		}
	}
}

// TestCloudInitRetries runs the commands as cloud-init does, in one script. Each download fails once,
// and setup runs after the packages are there. A host that has them downloads nothing. No repository
// has rclone, which must not delay setup.
func TestCloudInitRetries(t *testing.T) {
	for file, setup := range map[string]string{
		cloudInitFile: "elastic-etcd setup --secret-file /run/etcd.secret --discovery " + token + " --group --no-block\n",
		cloudInitFixed: "elastic-etcd setup --secret-file /run/etcd.secret --hosts " + fixedHosts +
			" --bootstrap-when-empty --no-block\n",
		serviceFile: "systemd-run --unit=install-rclone\nelastic-etcd setup --secret-file /run/etcd.secret --discovery " + token + " --group --no-block\n",
		tlsInitFile: "elastic-etcd setup --unit-only\nchown etcd /etc/etcd/host-key.pem\nsystemctl enable --now --no-block etcd.service elastic-etcd-maintain.timer elastic-etcd-snapshot.timer\n",
	} {
		var c struct{ Runcmd []string }
		if err := yaml.Unmarshal([]byte(filled(t, file)), &c); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		for _, program := range []string{"elastic-etcd", "chown", "systemctl"} {
			write(t, dir+"/bin/"+program, 0o755, "#!/bin/sh\necho "+program+` "$@"`)
		}
		for _, program := range []string{"cp", "ls", "mkdir", "touch"} { // PATH must not have rclone
			write(t, dir+"/bin/"+program, 0o755, "#!/bin/sh\nPATH=/usr/bin:/bin\nexec "+program+` "$@"`)
		}
		write(t, dir+"/bin/systemd-run", 0o755, "#!/bin/sh\necho systemd-run $1")
		write(t, dir+"/bin/sleep", 0o755, "#!/bin/sh\necho again")
		write(t, dir+"/bin/curl", 0o755, "#!/bin/sh\n[ ! -e curl-failed ] || exec touch sources\ntouch curl-failed; exit 7")
		write(t, dir+"/bin/apt-get", 0o755, `#!/bin/sh
			[ "$1" = install ] || exec cp sources index
			[ -e index ] || exit 100
			[ -e apt-failed ] || { touch apt-failed; exit 100; }
			mkdir -p usr/bin usr/lib/elastic-etcd/etcd/3.7
			touch usr/bin/elastic-etcd usr/lib/elastic-etcd/etcd/3.7/etcd`)
		for _, want := range []string{"again\nagain\n" + setup, setup} {
			cmd := exec.Command("/bin/sh", "-c", strings.ReplaceAll(strings.Join(c.Runcmd, "\n"), " /usr/", " usr/"))
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+dir+"/bin")
			if stdout, stderr, _ := run(t, cmd); stdout+stderr != want {
				t.Errorf("%s runs\n%s%s\nwant\n%s", file, stdout, stderr, want)
			}
		}
	}
}
