package autoscaling

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// fakeAWS stands in for the AWS CLI, and logs each call. Its first download is damaged.
const fakeAWS = `#!/bin/sh -e
echo "$*" >>/root/aws.log
case $2 in
cp) if [ -e /root/downloaded ]; then cp /root/good.deb "$5"; else cp /root/bad.deb "$5"; touch /root/downloaded; fi ;;
get-parameter) cat /root/parameter ;;
esac
`

// TestAWSUserData boots hosts from the user data of the OpenTofu example. A host must extend the lifecycle hook while it
// waits, also after a reboot, and complete the hook only as a voter.
func TestAWSUserData(t *testing.T) {
	const loadBalancer = "etcd-1.elb.example.org"
	need.Programs(t, "the user data for AWS", "dpkg-deb", "curl", "openssl")
	g := newGroup(t)
	g.discovery = g.bucket.NewToken(g.operator, 2)
	sum := g.operator.Shell(`cd /root; for name in good bad; do
		mkdir -p $name/DEBIAN
		printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n' $name >$name/DEBIAN/control
		TMPDIR=/tmp dpkg-deb --build $name >/dev/null
	done; sha256sum good.deb | cut -d ' ' -f 1`)
	g.userData = repo.Template(t, "contrib/opentofu/aws/group/user-data.yaml.tftpl", map[string]string{
		"region": "eu-west-1", "group": "etcd", "hook": "voter", "secret": "/etcd/secret:1", "load_balancer": loadBalancer,
		"discovery_url":      g.discovery,
		"snapshot_recipient": strings.TrimSpace(g.operator.Run("age-keygen", "-y", "/root/etcd-backup.key")),
		"packages_url":       "s3://backups/packages/etcd",
		"packages":           strings.TrimSpace(sum) + "/good_1_all.deb",
	})
	systemd.PutFile(g.operator, "/root/user-data", g.userData)
	g.operator.Run("cloud-init", "schema", "--config-file", "/root/user-data")

	first := g.launchOnAWS()
	g.waitForCall(first, "record-lifecycle-action-heartbeat")
	if installed := first.Shell("dpkg-query -W good bad 2>/dev/null || true"); installed != "good\t1\n" {
		t.Errorf("the host has installed %q", installed)
	}

	first.Shell("! grep complete-lifecycle-action /root/aws.log && rm /root/aws.log")
	first.RebootCleanly()
	g.waitForCall(first, "record-lifecycle-action-heartbeat")
	first.Shell("! grep complete-lifecycle-action /root/aws.log && systemctl is-active etcd-lifecycle-hook")

	g.launchOnAWS()
	for _, m := range g.hosts {
		g.waitForCall(m, "complete-lifecycle-action --lifecycle-action-result CONTINUE --region eu-west-1 "+
			"--auto-scaling-group-name etcd --lifecycle-hook-name voter --instance-id "+m.Name)
	}

	g.waitForStatus()
	g.WantContains(first.Shell("openssl s_client -connect "+first.Addr+":2379 </dev/null 2>/dev/null | openssl x509 -noout -ext subjectAltName"), loadBalancer)
}

func (g *group) launchOnAWS() *machine.Machine {
	g.Helper()
	m := g.image()
	m.Write("/usr/local/bin/aws", fakeAWS, 0o755)
	m.Write("/usr/local/bin/sleep", "#!/bin/sh\nexec /bin/sleep 1\n", 0o755) // shortens the pause before a retry
	m.Write("/etc/apt/apt.conf.d/no-lists", "Dir::Etc::SourceList /dev/null;\nDir::Etc::SourceParts /dev/null;\n", 0o644)
	for from, to := range map[string]string{"good.deb": "good.deb", "bad.deb": "bad.deb", "etcd.secret": "parameter"} {
		m.Write("/root/"+to, g.operator.Run("cat", "/root/"+from), 0o600)
	}
	g.launched = append(g.launched, m)
	g.powerOn(m)
	return m
}

func (g *group) waitForCall(m *machine.Machine, call string) {
	g.Helper()
	g.waitFor(fmt.Sprintf("%s to call %s", m.Name, strings.Fields(call)[0]), func() error {
		log, _ := m.Try("cat", "/root/aws.log") // missing before the first call
		if !strings.Contains(log, "autoscaling "+call) {
			return errors.New("its calls are\n" + log)
		}
		return nil
	})
}
