package provisioning

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdContainers has a plain host, one with docker and one with podman. Scripts start the two containers with a
// fixed environment file, so both starts are refused until the options from the error message are added to the scripts.
// A shutdown that has to wait for the restart lock must leave both containers running.
func TestSystemdContainers(t *testing.T) {
	need.Programs(t, "etcd in containers", "dockerd", "/usr/bin/docker", "/usr/bin/podman")
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	plain := f.NewHost(token)
	docker, podman := containerHost(f, token, "docker"), containerHost(f, token, "podman")
	plain.Boot()
	for _, m := range []*machine.Machine{docker, podman} {
		if said, err := m.Try("elastic-etcd", "check-config"); err == nil || !strings.Contains(said, " run in /opt/run-etcd:2") {
			t.Errorf("check-config: %v: %s", err, said)
		}
		if _, err := m.Try("systemctl", "start", "etcd"); err == nil {
			t.Fatal("an etcd was started that cannot get the decision")
		}
		m.WaitFor("the line to add", "etcd.service", func() error {
			log, _ := m.Try("journalctl", "-o", "cat", "-u", "etcd")
			line := regexp.MustCompile(`add (-e .*) after (\w+ run) in (\S+):(\d+)`).FindStringSubmatch(log)
			if line == nil {
				return fmt.Errorf("it says %s", log)
			}
			m.Run("sed", "-i", fmt.Sprintf("%ss/%s/& %s/", line[4], line[2], line[1]), line[3])
			return nil
		})
		m.Run("systemctl", "start", "--no-block", "etcd")
	}

	hosts := []*machine.Machine{plain, docker, podman}
	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	f.WantHealthy(hosts)
	podman.Run("test", "-d", "/srv/etcd/member")

	plain.PowerOff()
	for _, m := range hosts[1:] {
		systemd.BeginHeldShutdown(m)
		m.WaitFor("all to stop that does not wait", "elastic-etcd-hold.service", func() error {
			jobs, err := m.Try("systemctl", "list-jobs", "--no-legend")
			if err == nil && strings.Count(jobs, "running") != 1 {
				err = fmt.Errorf("the jobs are %s", jobs)
			}
			return err
		})
		f.WriteKey(m) // the quorum needs both containers
	}
}

// containerHost boots a machine whose etcd.service runs a container by a script. The unit knows
// nothing of the environment file, and the data has another path in the container.
func containerHost(f *systemd.Fleet, token, engine string) *machine.Machine {
	f.Helper()
	const image = "example.org/etcd:v3.6.18"
	units := repo.Path("contrib/systemd/usr/lib/systemd/system/")
	m := f.Install()
	m.Write("/etc/elastic-etcd/elastic-etcd.conf", "ELASTIC_ETCD_DISCOVERY="+token+"\n", 0o644)
	m.Write("/etc/etcd.env", strings.ReplaceAll(`ETCD_NAME=`+m.Name+`
ETCD_DATA_DIR=/data
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://ADDR:2380
ETCD_LISTEN_PEER_URLS=http://ADDR:2380
ETCD_LISTEN_CLIENT_URLS=http://ADDR:2379
ETCD_ADVERTISE_CLIENT_URLS=http://ADDR:2379
ETCD_INITIAL_CLUSTER=`+m.Name+`=http://ADDR:2380
ETCD_INITIAL_CLUSTER_STATE=new
`, "ADDR", m.Addr), 0o644)
	m.Write("/opt/run-etcd", "#!/bin/sh\nexec /usr/bin/"+engine+" run --rm --net=host --ulimit nofile=1024 --ulimit nproc=1024 \\\n"+
		"  --env-file=/etc/etcd.env -v /srv/etcd:/data "+image+" /etcd\n", 0o755)
	m.Write("/etc/systemd/system/etcd.service", "[Service]\nExecStart=/opt/run-etcd\n", 0o644)
	for _, file := range []string{"elastic-etcd-hold.service", "libpod-.scope.d/10-elastic-etcd-hold.conf"} {
		m.Copy(units+file, "/etc/systemd/system/"+file)
	}

	// A test machine has no firewall, may lack cgroup controllers, and its root file system is already an overlay.
	m.Write("/etc/docker/daemon.json", `{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}`, 0o644)
	m.Write("/etc/containers/storage.conf", "[storage]\ndriver = \"vfs\"\nrunroot = \"/run/containers/storage\"\ngraphroot = \"/var/lib/containers/storage\"\n", 0o644)
	// Podman uses Docker's runc, because crun raises the limit on locked memory, which a test machine is not allowed to
	// do.
	m.Write("/etc/containers/containers.conf", "[containers]\npids_limit = 0\n[engine]\nruntime = \"runc\"\n", 0o644)
	m.Copy(f.Etcd, "/root/image/etcd")
	m.Boot()
	m.Shell("mkdir -p /srv/etcd\nsystemctl start docker.socket elastic-etcd-hold\ntar -C /root/image -c . | systemd-run --pipe --quiet /usr/bin/" + engine + " import - " + image)
	return m
}
