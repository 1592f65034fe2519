// Package check tests every file of contrib/ with the program that reads it on a host,
// and the packages by installation and removal. It is a separate module because of its
// dependencies.
package check

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	version  = "v1.2.3-rc.1" // appears as 1.2.3.rc.1 in package names
	sumAMD64 = "a948904f2f0f479b8f8197694b30184b0d2ed1c1cd2a1ec0fb85d299a192a447"
	sumARM64 = "5891b5b522d5df086d0ff0b110fbd9d21bb4fc7163af34d08286a2e846f6be03"
	token    = "http://10.0.0.100:8087/94335f89031375125337a4cfa662e4e5"

	fixedHosts = "10.0.0.1,10.0.0.2,10.0.0.3"
	projectURL = "https://git.example.org/ops/elastic-etcd"
)

// The examples for hosts with fixed addresses.
const (
	cloudInitFixed   = "cloud-config/cloud-init-fixed.yaml"
	cloudConfigFixed = "cloud-config/flatcar-fixed.yaml"
	flatcarFixed     = "ignition/flatcar-fixed.bu"
	fcosFixed        = "ignition/fcos-fixed.bu"
)

const (
	coreosFile    = "cloud-config/coreos-etcd2.yaml"
	cloudInitFile = "cloud-config/cloud-init.yaml"
	flatcarFile   = "ignition/flatcar.bu"
	fcosFile      = "ignition/fcos.bu"
	serviceFile   = "cloud-config/service-and-rclone.yaml"
	flatcarMerge  = "ignition/flatcar-merge.bu"
	fcosMerge     = "ignition/fcos-merge.bu"
	groupFile     = "ignition/group.bu"
	tlsInitFile   = "cloud-config/tls-and-auth.yaml"
	tlsButaneFile = "ignition/tls-and-auth.bu"
	sysextFile    = "ignition/flatcar-sysext.bu"      // tested in e2e
	updateFile    = "sysupdate/elastic-etcd.transfer" // tested in e2e
	etcdTransfer  = "sysupdate/etcd.transfer"         // tested in e2e
	etcdQuadlet   = "quadlet/etcd.container"
	serverQuadlet = "quadlet/elastic-etcd-discovery.container"
	oneshotFile   = "systemd/usr/lib/systemd/system/elastic-etcd.service"
	discoveryFile = "systemd/usr/lib/systemd/system/elastic-etcd-discovery.service"
	socketFile    = "systemd/usr/lib/systemd/system/elastic-etcd-discovery.socket"
	maintainFile  = "systemd/usr/lib/systemd/system/elastic-etcd-maintain.service"
	followFile    = "systemd/usr/lib/systemd/system/elastic-etcd-endpoints.service"
	followTimer   = "systemd/usr/lib/systemd/system/elastic-etcd-endpoints.timer"
	maintainTimer = "systemd/usr/lib/systemd/system/elastic-etcd-maintain.timer"
	metricsFile   = "systemd/usr/lib/systemd/system/elastic-etcd-metrics.service"
	timerFile     = "systemd/usr/lib/systemd/system/elastic-etcd-metrics.timer"
	saveFile      = "systemd/usr/lib/systemd/system/elastic-etcd-snapshot.service"
	wakeFile      = "systemd/usr/lib/systemd/system/elastic-etcd-wake.service"
	frequentFile  = "systemd/usr/lib/systemd/system/elastic-etcd-frequent.service"
	frequentTimer = "systemd/usr/lib/systemd/system/elastic-etcd-frequent.timer"
	dailyFile     = "systemd/usr/lib/systemd/system/elastic-etcd-snapshot.timer"
	secretUnit    = "systemd/usr/lib/systemd/system/elastic-etcd-secret@.service"
	holdFile      = "systemd/usr/lib/systemd/system/elastic-etcd-hold.service"
	leaveFile     = "systemd/usr/lib/systemd/system/elastic-etcd-leave.service"
	podmanOrder   = "systemd/usr/lib/systemd/system/libpod-.scope.d/10-elastic-etcd-hold.conf"
	fleetLockFile = "systemd/usr/lib/systemd/system/elastic-etcd-fleetlock.service"
	dropInFile    = "systemd/etc/systemd/system/etcd.service.d/10-elastic-etcd.conf"
	diskFile      = "systemd/etc/systemd/system/elastic-etcd-disk-etcd.service"
	exampleFile   = "systemd/usr/share/elastic-etcd/elastic-etcd.conf.example"
	alertsFile    = "prometheus/elastic-etcd.rules.yaml"
	dashboardFile = "prometheus/elastic-etcd.dashboard.json" // tested in cli

	needrestartFile = "needrestart/elastic-etcd.conf" // tested in e2e
)

// TestNoFileUnchecked fails if a file is in none of the lists here.
func TestNoFileUnchecked(t *testing.T) {
	checked := []string{"README.md", coreosFile, cloudInitFile, flatcarFile, fcosFile, tlsInitFile, tlsButaneFile, sysextFile, updateFile, etcdTransfer, etcdQuadlet, serverQuadlet, oneshotFile, discoveryFile, socketFile, maintainFile, maintainTimer, secretUnit, followFile, followTimer, metricsFile, timerFile, saveFile, dailyFile, holdFile, leaveFile, podmanOrder, fleetLockFile, dropInFile, exampleFile, alertsFile, dashboardFile, needrestartFile}
	checked = append(checked, serviceFile, flatcarMerge, fcosMerge, groupFile, diskFile, wakeFile, frequentFile, frequentTimer)
	checked = append(checked, cloudInitFixed, cloudConfigFixed, flatcarFixed, fcosFixed)
	var found []string
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path, "../")
		if name == "check" || name == "ansible" || name == "opentofu" { // see TestAnsibleRole and opentofu.sh
			return fs.SkipDir
		}
		if !d.IsDir() && filepath.Ext(name) != ".go" { // the compiler checks those
			found = append(found, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	slices.Sort(checked)
	slices.Sort(found)
	if !slices.Equal(found, checked) {
		t.Errorf("contrib/ has %q, the tests know %q", found, checked)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", file))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// filled returns an example with the placeholders filled in by packaging/fill.sh.
func filled(t *testing.T, file string) string {
	t.Helper()
	sums := write(t, filepath.Join(t.TempDir(), "SHA256SUMS"), 0o644,
		sumAMD64+"  elastic-etcd-"+version+"-linux-amd64\n"+sumARM64+"  elastic-etcd-"+version+"-linux-arm64\n")
	cmd := exec.Command("../../packaging/fill.sh", version, sums, token)
	cmd.Env = append(os.Environ(), "PROJECT_URL="+projectURL)
	cmd.Stdin = strings.NewReader(read(t, file))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("fill.sh: %v: %s", err, &stderr)
	}

	if regexp.MustCompile(`@(RELEASE|VERSION|SHA256|DISCOVERY|UNITS)`).Match(out) {
		t.Errorf("%s has a placeholder left:\n%s", file, out)
	}

	return string(out)
}

func write(t *testing.T, path string, mode os.FileMode, content string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// need skips a test if a program is missing. CI must have all of them.
func need(t *testing.T, program, debian string) {
	t.Helper()
	if _, err := exec.LookPath(program); err == nil {
		return
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is missing: apt-get install %s", program, debian)
	}
	t.Skipf("SKIPPED: %s is missing (Debian: apt-get install %s)", program, debian)
}

// run returns the output of a program and its exit code.
func run(t *testing.T, cmd *exec.Cmd) (stdout, stderr string, code int) {
	t.Helper()
	var o, e bytes.Buffer
	cmd.Stdout, cmd.Stderr = &o, &e
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return o.String(), e.String(), cmd.ProcessState.ExitCode()
}
