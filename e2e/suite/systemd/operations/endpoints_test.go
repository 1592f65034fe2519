package operations

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdEndpoints maintains an endpoints file on a member, and on a host that has neither etcd nor a
// configuration. The sandboxes of the units must allow the file to keep its owner, and the program of --run to use
// systemctl.
func TestSystemdEndpoints(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	member, client := f.NewHost(f.NewToken(1), "ELASTIC_ETCD_ENDPOINTS_FILE=/var/lib/app/endpoints"), f.Discovery
	units := repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-")
	member.Copy(units+"maintain.service", "/etc/systemd/system/elastic-etcd-maintain.service")
	member.Boot()
	systemd.WaitActive(member)
	url := "http://" + member.Addr + ":2379"
	f.WantCommand(member, "systemctl daemon-reload && systemctl start elastic-etcd-maintain.service && cat /var/lib/app/endpoints", "0", url)
	f.WantCommand(member, "elastic-etcd endpoints", "0", url)

	for _, unit := range []string{"endpoints.service", "endpoints.timer"} {
		client.Copy(units+unit, "/etc/systemd/system/elastic-etcd-"+unit)
	}

	client.Shell(`mkdir -p /etc/elastic-etcd && install -o 65533 -g 65533 -m 640 /dev/null /etc/app.env
printf '#!/bin/sh\nexec systemctl start app.service\n' >/etc/start-app && chmod 755 /etc/start-app
printf '[Service]\nType=oneshot\nEnvironmentFile=/etc/app.env\nExecStart=/bin/sh -c "printenv ETCDCTL_ENDPOINTS >/run/app"\n' >/etc/systemd/system/app.service`)
	systemd.PutFile(client, "/etc/elastic-etcd/endpoints.conf", "OPTIONS=--write=/etc/app.env -o env --run=/etc/start-app\nELASTIC_ETCD_ENDPOINTS="+member.Addr+":2379\n")
	client.Shell("systemctl daemon-reload")
	f.FollowManual(client, "docs/reference/endpoints.md", "Then run it once")
	f.WantCommand(client, "cat /run/app && stat -c '%u %a' /etc/app.env", "0", url+"\n65533 640")
}
