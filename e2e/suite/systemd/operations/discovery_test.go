package operations

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdDiscovery runs contrib's units of the discovery service, with its own
// socket and with socket activation, with a watchdog, and after a restart.
func TestSystemdDiscovery(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.Install()
		for _, unit := range []string{"elastic-etcd-discovery.service", "elastic-etcd-discovery.socket"} {
			m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/")+unit, "/etc/systemd/system/"+unit)
		}

		m.Boot()
		m.Run("systemctl", "start", "elastic-etcd-discovery.service")
		tokenIsMade(f, m)
		m.Run("systemctl", "stop", "elastic-etcd-discovery.service")
		m.Run("systemctl", "start", "elastic-etcd-discovery.socket")
		tokenIsMade(f, m) // by socket activation
		m.Run("systemctl", "restart", "elastic-etcd-discovery.service")
		tokenIsMade(f, m)
		keyOfRootIsServed(f, m)
		damagedFileIsLeft(f, m)
	})
}

var credentialLine = regexp.MustCompile(`(?m)^#((?:LoadCredential|Environment)=.*[=:/](?:cert|key|discovery(?:-key)?\.pem))$`)

// keyOfRootIsServed enables the commented-out lines of the unit, which pass a key that
// only root can read.
func keyOfRootIsServed(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	lab := cluster.New(f.T)
	lab.Secure()
	certs := lab.Certs("discovery", "127.0.0.1")
	for from, to := range map[string]string{certs.CA: "ca.pem", certs.Cert: "discovery.pem", certs.Key: "discovery-key.pem"} {
		pem, err := os.ReadFile(from)
		if err != nil {
			f.Fatal(err)
		}
		systemd.PutFile(m, "/etc/elastic-etcd/"+to, string(pem))
		m.Run("chmod", "600", "/etc/elastic-etcd/"+to)
	}

	const unit = "elastic-etcd-discovery.service"
	lines := []string{"[Service]"}
	for _, line := range credentialLine.FindAllStringSubmatch(m.Run("cat", "/etc/systemd/system/"+unit), -1) {
		lines = append(lines, line[1])
	}

	dropIn := strings.Join(lines, "\n") + "\n"
	if len(lines) != 5 {
		f.Fatalf("the lines for certificate and key are %q", dropIn)
	}

	if systemd.Version(f.T, m) < 250 {
		dropIn = strings.ReplaceAll(dropIn, "%d", "/run/credentials/"+unit)
	}

	systemd.PutFile(m, "/etc/systemd/system/"+unit+".d/tls.conf", dropIn)
	m.Run("systemctl", "daemon-reload")
	m.Run("systemctl", "restart", unit)
	out := m.Run("elastic-etcd", "discovery", "new", "--server=https://127.0.0.1:8087", "--cacert=/etc/elastic-etcd/ca.pem")
	if !strings.HasPrefix(out, "https://127.0.0.1:8087/") {
		f.Fatalf("discovery new printed %q", out)
	}
}

// damagedFileIsLeft checks that a service with a damaged file fails and is not
// restarted.
func damagedFileIsLeft(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Run("systemctl", "stop", "elastic-etcd-discovery.socket", "elastic-etcd-discovery.service")
	m.Run("truncate", "--size=8192", "/var/lib/private/elastic-etcd-discovery/discovery.db")
	_, _ = m.Try("systemctl", "start", "elastic-etcd-discovery.service") // systemd before 254 waits for the restarts
	state := m.Run("systemctl", "show", "-p", "ActiveState,ExecMainStatus,NRestarts", "elastic-etcd-discovery.service")
	if got := strings.Fields(state); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"ActiveState=failed", "ExecMainStatus=78", "NRestarts=0"}) {
		f.Fatalf("a service with a damaged file is %q", got)
	}
}

func tokenIsMade(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	if out := m.Run("elastic-etcd", "discovery", "new"); !strings.HasPrefix(out, "http://127.0.0.1:8087/") {
		f.Fatalf("discovery new printed %q", out)
	}
	if state := strings.TrimSpace(m.Run("systemctl", "show", "-P", "StatusText", "elastic-etcd-discovery.service")); !strings.HasPrefix(state, "serving at ") {
		f.Fatalf("the status text is %q", state)
	}
}
