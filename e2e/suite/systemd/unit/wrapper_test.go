package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// bootWithUnknownWrapper starts etcd through a program that elastic-etcd cannot analyze, because it reads only shell
// scripts.
func bootWithUnknownWrapper(m *machine.Machine) {
	m.Write("/opt/run", "#!/usr/bin/perl\nexec '/usr/bin/etcd';\n", 0o755)
	m.Write("/etc/systemd/system/etcd.service.d/run.conf", "[Service]\nExecStart=\nExecStart=/opt/run\n", 0o644)
	m.Boot()
}

func TestSystemdUnknownWrapperStopsSetup(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Install()
	bootWithUnknownWrapper(m)
	setup := "elastic-etcd setup --secret-file=/etc/db.secret --new --etcd-binary=/usr/bin/etcd --hosts=" + m.Addr
	f.Shell(m, createSecret, "0")
	f.ShellWithoutChange(m, setup, "78", "add --wrapper-passes-env to setup")
	f.Shell(m, setup+" --wrapper-passes-env", "0", "etcd serves")
}

func TestSystemdUnknownWrapper(t *testing.T) {
	const (
		unknown      = "it is unknown whether the etcd of etcd.service gets the settings"
		confirmation = "ELASTIC_ETCD_WRAPPER_PASSES_ENV=true"
	)
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(1)
	first := f.Bootstrap(token, 1)[0]

	m := f.NewHost(token, "ELASTIC_ETCD_CLUSTER_SIZE=2", "ELASTIC_ETCD_ETCD_BINARY=/usr/bin/etcd")
	bootWithUnknownWrapper(m)

	f.WaitStatusText(m, "answer-undeliverable")
	for _, command := range []string{"check-config", "plan"} {
		f.Shell(m, "elastic-etcd "+command, "78", unknown, "set "+confirmation+" in "+systemd.ConfigFile)
	}
	f.WantMembers(first, first)

	m.Shell("echo " + confirmation + " >>" + systemd.ConfigFile)
	f.Shell(m, "elastic-etcd plan && ! elastic-etcd check-config 2>&1 | grep 'it is unknown'", "0")
	f.StartEtcd(m)
	f.WantMembers(first, first, m)

	// A member with data needs no confirmation.
	m.Shell("sed -i /WRAPPER_PASSES_ENV/d " + systemd.ConfigFile + " && systemctl daemon-reload")
	f.Shell(m, "elastic-etcd check-config", "0", "could not join again if it lost its data: "+unknown)
	f.Shell(m, "elastic-etcd restart --yes && systemctl is-active etcd", "0")
	f.WantMembers(first, first, m)
}

// repair must not archive the data of a host that could not start without it.
func TestSystemdUnknownWrapperStopsRepair(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Bootstrap(f.NewToken(3), 3)[0]
	systemd.PutFile(m, "/opt/run", "#!/usr/bin/perl\nexec '/usr/bin/etcd';\n")
	systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/run.conf", "[Service]\nExecStart=\nExecStart=/opt/run\n")
	m.Shell("echo ELASTIC_ETCD_ETCD_BINARY=/usr/bin/etcd >>" + systemd.ConfigFile)
	m.Shell("chmod 755 /opt/run && systemctl stop etcd && systemctl daemon-reload")

	f.Shell(m, "elastic-etcd repair --yes", "78", "ELASTIC_ETCD_WRAPPER_PASSES_ENV=true")
	f.Shell(m, "systemctl start etcd && systemctl status etcd", "0")
}
