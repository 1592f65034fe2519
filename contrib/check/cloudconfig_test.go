package check

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	for name, text := range map[string]string{"as-it-is": read(t, cloudInitFile), "filled-in": filled(t, cloudInitFile), "tls": read(t, tlsInitFile)} {
		file := write(t, filepath.Join(t.TempDir(), name), 0o644, text)
		stdout, stderr, code := run(t, exec.Command("cloud-init", "schema", "--config-file", file))
		if code != 0 || !strings.Contains(stdout, "Valid") {
			t.Errorf("%s: %d %s%s", name, code, stdout, stderr)
		}
	}
}

func TestCloudInitUnits(t *testing.T) {
	files := hostFiles(t, cloudInitFile)
	if want := "ELASTIC_ETCD_DISCOVERY=" + token + "\n"; !strings.HasPrefix(files["/etc/elastic-etcd/elastic-etcd.conf"], want) {
		t.Errorf("elastic-etcd.conf is %q, without %q", files["/etc/elastic-etcd/elastic-etcd.conf"], want)
	}
	verify(t, map[string]string{
		"etcd.service":                        debianEtcd,
		"etcd.service.d/10-elastic-etcd.conf": files["/etc/systemd/system/etcd.service.d/10-elastic-etcd.conf"],
		"elastic-etcd-maintain.service":       files["/etc/systemd/system/elastic-etcd-maintain.service"],
		"elastic-etcd-maintain.timer":         files["/etc/systemd/system/elastic-etcd-maintain.timer"],
	}, "/usr/bin/etcd", "/usr/local/bin/elastic-etcd", "/usr/local/sbin/elastic-etcd-fetch")
}

// TestCloudInitSecret runs the command in the comment, with the two lines of a rotation.
func TestCloudInitSecret(t *testing.T) {
	const secrets = "# old\nelastic-etcd-1-old\n\"elastic-etcd-1-new\"\n"
	dir, text := t.TempDir(), filled(t, cloudInitFile)
	write(t, dir+"/cloud-init.yaml", 0o644, text)
	write(t, dir+"/etcd.secret", 0o600, secrets)
	shell(t, `cd "$0" && sed -n 's/^#   //p' cloud-init.yaml | sh -e`, dir)
	userData := bytesOf(t, dir+"/user-data")
	if got := cloudConfigFiles(t, userData)["/etc/elastic-etcd/secret"]; got != secrets || strings.Count(userData, "elastic-etcd-1-new") != 1 {
		t.Errorf("the host gets the secret %q from\n%s", got, userData)
	}
}

// TestCloudInitRuns runs the commands. None may wait for the network: a reboot meanwhile would
// end them for good.
func TestCloudInitRuns(t *testing.T) {
	var c map[string]any
	if err := yaml.Unmarshal([]byte(filled(t, cloudInitFile)), &c); err != nil {
		t.Fatal(err)
	}
	// The schema allows any key at the top level.
	if keys := slices.Sorted(maps.Keys(c)); !slices.Equal(keys, []string{"packages", "runcmd", "write_files"}) {
		t.Fatalf("keys are %q", keys)
	}
	dir := t.TempDir()
	for _, program := range []string{"apt-mark", "systemctl"} {
		write(t, dir+"/"+program, 0o755, "#!/bin/sh\necho \"$@\"\n")
	}
	var got string
	for _, command := range c["runcmd"].([]any) {
		var args []string
		for _, word := range command.([]any) {
			args = append(args, word.(string))
		}
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		stdout, stderr, _ := run(t, cmd)
		got += stdout + stderr
	}
	if want := "hold etcd-server\ndaemon-reload\nenable etcd.service elastic-etcd-maintain.timer\nrestart --no-block etcd.service elastic-etcd-maintain.timer\n"; got != want {
		t.Errorf("apt-mark and systemctl are called with %q", got)
	}
}
