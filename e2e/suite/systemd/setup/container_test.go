package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdSetupContainer sets up a host whose script runs etcd with docker. At first, the container mounts nothing,
// and then only the data. At last it also mounts a directory for certificates, at another path than the host's.
func TestSystemdSetupContainer(t *testing.T) {
	need.Programs(t, "etcd in a container", "dockerd", "/usr/bin/docker")
	const image, wrapper = "localhost/etcd:v3.6.18", "/opt/etcd-wrapper"
	f := systemd.NewFleet(t, "/")
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Copy(f.Etcd, "/root/image/etcd")
	m.Write(wrapper, "#!/bin/bash\n/usr/bin/docker rm -f etcd\nexec /usr/bin/docker run --name etcd --network=host "+
		"--env-file <(env) --entrypoint /etcd "+image+"\n", 0o755)
	m.Write("/etc/systemd/system/etcd.service", "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\nExecStart="+wrapper+
		"\nExecStop=/usr/bin/docker stop etcd\n[Install]\nWantedBy=multi-user.target\n", 0o644)
	// A test machine has no firewall, and its root file system is already an overlay.
	m.Write("/etc/docker/daemon.json", `{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}`, 0o644)
	m.Boot()
	m.Shell("mkdir -p /etc/ssl/etcd; install -d -m 700 /var/lib/etcd; systemctl start docker.socket\n" +
		"tar -C /root/image -c . | /usr/bin/docker import - " + image)
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 1s"
	f.Shell(m, "umask 077; elastic-etcd secret new >etcd.secret", "0")

	const volume = "-v /var/lib/etcd:/var/lib/etcd"
	f.Shell(m, setup, "78", "has no volume", "add "+volume+" after docker run in "+wrapper+":3")
	m.Shell("sed -i '3s|docker run|& " + volume + "|' " + wrapper)

	f.Shell(m, setup, "78", "etcd's container does not mount", "--tls-dir")
	f.Shell(m, "test -e "+systemd.ConfigFile, "1")

	m.Shell("sed -i 's|--network=host|& -v /etc/ssl/etcd:/certs:ro|' " + wrapper)
	f.Shell(m, setup, "0", "The certificates are in /etc/ssl/etcd/elastic-etcd", "etcd serves")
	f.Shell(m, "systemctl start elastic-etcd-maintain && elastic-etcd check-config", "0")
	f.Shell(m, "elastic-etcd status", "3", "1 of 1 voter healthy") // a single member has no fault tolerance
	f.Shell(m, setup, "0")
	f.Shell(m, "grep TLS_DIR "+systemd.ConfigFile, "0", "=/etc/ssl/etcd/elastic-etcd")

	m.Shell("sed -i 's| -v /etc/ssl/etcd:/certs:ro||' " + wrapper)
	f.Shell(m, "! elastic-etcd check-config", "0", "etcd's container does not mount")
}
