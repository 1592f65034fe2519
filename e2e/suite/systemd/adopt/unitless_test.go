package adopt

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// withoutUnit boots a host that has the binaries of elastic-etcd and etcd, and no unit.
func withoutUnit(t *testing.T) (*systemd.Fleet, *machine.Machine) {
	f := systemd.NewFleet(t, "/")
	return f, bootWithBinaries(f)
}

func bootWithBinaries(f *systemd.Fleet) *machine.Machine {
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Copy(f.Etcd, "/opt/dcs/etcd")
	m.Boot()
	return m
}

// The key is /app/key, and its value is "value".
const (
	putKey = `curl -fsS localhost:2379/v3/kv/put -d '{"key":"L2FwcC9rZXk=","value":"dmFsdWU="}'`
	getKey = `curl -fsS localhost:2379/v3/kv/range -d '{"key":"L2FwcC9rZXk="}'`
	value  = "dmFsdWU="
)

func awaitKey(m *machine.Machine) {
	m.WaitFor("a write", "", func() error {
		_, err := m.Try("sh", "-c", putKey)
		return err
	})
}

// followSteps runs the commands that adopt prints at a terminal, and checks that the member keeps its key, also at
// its next start.
func followSteps(f *systemd.Fleet, m *machine.Machine, unit string, parts ...string) (screen string) {
	f.Helper()
	const atTerminal = `NO_COLOR=1 TERM=xterm script -qec "elastic-etcd adopt" /dev/null </dev/null | tr -d '\r'`
	screen = f.Shell(m, atTerminal, "0", parts...)
	for _, command := range regexp.MustCompile(`(?m)^ {5}(\S.*)$`).FindAllStringSubmatch(screen, -1) {
		f.Shell(m, command[1], "0")
	}

	f.Shell(m, getKey, "0", value)
	f.Shell(m, "systemctl restart "+unit+" && journalctl --sync && journalctl -t elastic-etcd", "0", "reason=resume")
	f.Shell(m, getKey, "0", value)
	return screen
}

// TestSystemdAdoptFromShell adopts an etcd that root has started with nohup and its defaults.
func TestSystemdAdoptFromShell(t *testing.T) {
	f, m := withoutUnit(t)
	f.Shell(m, "setsid nohup /opt/dcs/etcd >/tmp/etcd.log 2>&1 &", "0")
	f.Shell(m, "systemd-run -u gateway /opt/dcs/etcd gateway start --endpoints=127.0.0.1:2379", "0") // not a member
	awaitKey(m)

	f.Shell(m, "elastic-etcd status", "3", "without a systemd unit") // scripts rely on the status for localhost
	f.Shell(m, "elastic-etcd adopt", "75", "without a systemd unit", "(/opt/dcs/etcd)", "/root/default.etcd")
	followSteps(f, m, "etcd.service")

	f.Shell(m, "elastic-etcd secret new >secret && elastic-etcd adopt --all --signing-secret-file secret --yes", "0")
	f.Shell(m, "systemctl start elastic-etcd-maintain elastic-etcd-snapshot", "0")
}

// TestSystemdAdoptFromCron adopts an etcd of another user, with a relative data directory and characters that mean
// something to systemd or a shell. Its binary has been replaced, and a gateway runs beside it.
func TestSystemdAdoptFromCron(t *testing.T) {
	f, m := withoutUnit(t)
	m.Write("/opt/dcs/start", `#!/bin/sh
cd '/srv/100%h $HOME'
export SSL_CERT_FILE='a "b" \n $c %n' DB_PASSWORD=hunter2
/opt/dcs/etcd gateway start --endpoints=127.0.0.1:2379 &
exec /opt/dcs/etcd --data-dir 'it'\''s "%n" ${HOME} ä' --name one --force-new-cluster
`, 0o755)
	m.Write("/etc/systemd/system/etcd.service", "[Service]\nExecStart=/bin/false\n", 0o644)
	f.Shell(m, `install -d -o nobody '/srv/100%h $HOME'`, "0")
	f.Shell(m, "systemd-run -u cron --uid=nobody -p KillMode=process /opt/dcs/start", "0")
	awaitKey(m)
	f.Shell(m, "rm /opt/dcs/etcd && cp /bin/false /opt/dcs/etcd", "0")

	f.Shell(m, "elastic-etcd adopt --unit=etcd.service", "75", "but etcd runs as process")
	screen := followSteps(f, m, "etcd-1.service", "cron.service", "leaves out --force-new-cluster")
	if strings.Contains(screen, "hunter2") {
		t.Error("adopt has printed a variable that etcd does not read")
	}
	f.Shell(m, `cat /proc/$(systemctl show --value -p MainPID etcd-1)/{environ,status} | tr "\0" "\n"`, "0",
		`SSL_CERT_FILE=a "b" \n $c %n`, "Uid:\t65534")
}

// TestSystemdSetupBesideEtcd starts a new cluster beside an etcd on localhost, which works, and must be said.
func TestSystemdSetupBesideEtcd(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Install()
	m.Boot()
	f.Shell(m, "setsid nohup /usr/bin/etcd >/tmp/etcd.log 2>&1 &", "0")
	awaitKey(m)

	setup := "elastic-etcd setup --secret-file secret --new --hosts " + m.Addr
	f.Shell(m, "elastic-etcd secret new >secret && "+setup, "0", "warning: another etcd already runs on this host")
	f.Shell(m, getKey, "0", value)
	if out := f.Shell(m, setup, "0"); strings.Contains(out, "another etcd") {
		t.Error("setup warns of the other etcd although it starts nothing new")
	}
}

// TestSystemdDoctorBesideIdleUnit has a unit that is not used: first masked, and then beside a gateway on localhost.
func TestSystemdDoctorBesideIdleUnit(t *testing.T) {
	f, m := withoutUnit(t)
	f.Shell(m, `printf '[Service]\nExecStart=/opt/dcs/etcd\n' >/run/systemd/system/etcd.service`, "0")
	f.Shell(m, "systemctl mask etcd && elastic-etcd doctor", "75", "systemctl unmask etcd.service")
	f.Shell(m, "systemctl unmask etcd && elastic-etcd recover collect", "2", "collect --unit=etcd.service")

	server := bootWithBinaries(f)
	startGateway := func() {
		f.Shell(m, "systemd-run -u gateway /opt/dcs/etcd gateway start "+
			"--listen-addr=127.0.0.1:2379 --endpoints="+server.Addr+":2379", "0")
	}

	// While nothing answers behind the gateway, the stopped unit is the only etcd that the operator can mean.
	startGateway()
	m.WaitFor("the gateway", "", func() error {
		_, err := m.Try("bash", "-c", ": </dev/tcp/127.0.0.1/2379")
		return err
	})
	if out := f.Shell(m, "! elastic-etcd status", "0", "etcd.service"); strings.Contains(out, "gateway.service") {
		t.Errorf("status takes the gateway for an etcd:\n%s", out)
	}

	// A gateway leaves a failed endpoint alone for a minute, so it is started again.
	f.Shell(m, "systemctl stop gateway", "0")
	f.Shell(server, "systemd-run -u etcd /opt/dcs/etcd --listen-client-urls=http://0.0.0.0:2379 "+
		"--advertise-client-urls=http://"+server.Addr+":2379", "0")
	awaitKey(server)
	startGateway()
	awaitKey(m)
	if out := f.Shell(m, "elastic-etcd status || true", "0", "1 of 1"); strings.Contains(out, "etcd.service") {
		t.Errorf("status should ask the gateway, but reports on the unit:\n%s", out)
	}
}
