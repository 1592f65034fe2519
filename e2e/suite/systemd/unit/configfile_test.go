package unit

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const yamlFile = "/etc/etcd.yml"

// hostWithFile creates a machine whose etcd reads yamlFile. On its own, that file would bootstrap a cluster of one.
func hostWithFile(f *systemd.Fleet, token, directives string) *machine.Machine {
	f.Helper()
	m := f.Install()
	m.Write(yamlFile, fmt.Sprintf(`name: %s
data-dir: /var/lib/etcd/of-file
initial-advertise-peer-urls: http://%s:2380
listen-peer-urls: http://%[2]s:2380
listen-client-urls: http://%[2]s:2379
advertise-client-urls: http://%[2]s:2379
initial-cluster: %[1]s=http://%[2]s:2380
initial-cluster-state: new
`, m.Name, m.Addr), 0o644)
	m.Write("/etc/systemd/system/etcd.service.d/override.conf", "[Service]\n"+directives+"\n", 0o644)
	m.Write(systemd.ConfigFile, "ELASTIC_ETCD_DISCOVERY="+token+"\nELASTIC_ETCD_DEAD_AFTER=3s\nELASTIC_ETCD_TIMEOUT=60s\n", 0o644)
	m.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
	return m
}

const (
	fileByFlag     = "ExecStart=\nExecStart=/usr/bin/etcd --config-file " + yamlFile
	fileByVariable = "Environment=ETCD_CONFIG_FILE=" + yamlFile
	fileByShell    = "ExecStart=\nExecStart=/bin/sh -c 'exec /usr/bin/etcd --config-file=" + yamlFile + "'"
)

// TestSystemdConfigFile takes hosts with a configuration file through a bootstrap, a replacement, a recovery and a
// restore.
func TestSystemdConfigFile(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := []*machine.Machine{hostWithFile(f, token, fileByFlag), hostWithFile(f, token, fileByVariable), hostWithFile(f, token, fileByShell)}
	for _, m := range hosts {
		m.Boot()
	}

	f.WantHealthy(hosts)
	m := hosts[0]
	before := m.Run("cat", yamlFile)
	f.WriteKey(m)
	if got := m.Run("stat", "-c", "%U %a", "/run/elastic-etcd/etcd.service.yml"); got != "nobody 400\n" {
		t.Errorf("the merged copy: %s", got)
	}

	m.Shell("elastic-etcd hold && systemctl stop etcd && rm -r /var/lib/etcd/of-file && systemctl start etcd")
	f.WantHealthy(hosts)
	f.WantKey(m)
	m.Run("elastic-etcd", "snapshot", "save", "--dir=/root/snapshots")

	hosts[1].PowerOff()
	hosts[2].PowerOff()
	m.Shell("systemctl stop etcd && elastic-etcd recover collect --out=/root/n1.json")
	plan := m.Shell("cd /root && elastic-etcd recover plan --lost=" + hosts[1].Name + "," + hosts[2].Name + " n1.json")
	m.Shell("cd /root && " + regexp.MustCompile(`elastic-etcd recover apply .*`).FindString(plan))
	f.WantKey(m)

	m.PowerOff()
	m.Boot()
	m.Shell("systemctl disable --now etcd && rm -r /var/lib/etcd/of-file && elastic-etcd restore --yes /root/snapshots")
	m.Shell("systemctl is-enabled etcd && systemctl start etcd")
	f.WantKey(m)
	if after := m.Run("cat", yamlFile); after != before {
		t.Errorf("the operator's file has changed:\n%s", after)
	}
}

// TestSystemdCommandEdited: while a drop-in replaces the command, edits of the unit and of the file
// still take effect at the next start.
func TestSystemdCommandEdited(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := hostWithFile(f, f.NewToken(1), fileByFlag)
		m.Boot()
		systemd.WaitActive(m)
		m.Shell("echo 'snapshot-count: 4711' >>" + yamlFile + " && systemctl restart etcd && grep -q 'snapshot-count: 4711' /run/elastic-etcd/etcd.service.yml")

		rest := fmt.Sprintf("--listen-peer-urls http://%s:2380 --listen-client-urls=http://%[1]s:2379 --advertise-client-urls=http://%[1]s:2379", m.Addr)
		start := func(command string) {
			systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/override.conf", "[Service]\nExecStart=\nExecStart=/usr/bin/etcd "+command+"\n")
			m.Shell("systemctl daemon-reload && systemctl restart etcd")
		}

		start("--name %H --data-dir=%S/etcd/of-file \\\n --initial-cluster-state new --initial-advertise-peer-urls=http://" + m.Addr + ":2380 " + rest)
		if got := m.Shell(`tr '\0' ' ' </proc/$(systemctl show -P MainPID etcd)/cmdline`); got != "/usr/bin/etcd "+rest+" " {
			f.Fatalf("etcd's command line is %s", got)
		}

		f.WantEnviron(m, "etcd.service", "ETCD_NAME="+m.Name, "ETCD_DATA_DIR=/var/lib/etcd/of-file", "ETCD_INITIAL_CLUSTER_STATE=existing")

		systemd.PutFile(m, "/etc/default/etcd", "ETCD_DATA_DIR=/var/lib/etcd/of-file\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://"+m.Addr+":2380\n")
		start(rest)
		if dropIns := systemd.EtcdProperty(m, "DropInPaths"); strings.Contains(dropIns, "command") {
			f.Fatalf("the command is still replaced: %s", dropIns)
		}
	})
}

// TestSystemdDiskNotMounted: the generator does not know the data dir of a configuration file, so
// apply itself waits for its disk.
func TestSystemdDiskNotMounted(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := hostWithFile(f, f.NewToken(1), fileByVariable)
	const mount = `var-lib-etcd-of\x2dfile.mount`
	m.Write("/etc/systemd/system/"+mount, "[Mount]\nWhat=disk\nWhere=/var/lib/etcd/of-file\nType=tmpfs\nOptions=uid=65534,mode=700\n", 0o644)
	m.Boot()
	f.WaitStatusText(m, "/var/lib/etcd/of-file, which is not mounted")
	f.WantNoEtcd(m)
	m.Run("systemctl", "start", mount)
	systemd.WaitActive(m)
}
