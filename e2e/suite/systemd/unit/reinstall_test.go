package unit

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// TestSystemdTotalLossEndsInARestore gives hosts with the manual's unit a bucket, and then reinstalls all of them. The
// operator does only what config set and status print.
func TestSystemdTotalLossEndsInARestore(t *testing.T) {
	need.Programs(t, "a restore from a bucket", "age-keygen", "etcdctl")
	f := systemd.NewFleet(t, "/")
	first, second := f.Machine(), f.Machine()
	hosts := []*machine.Machine{first, second}

	image := hookedImage{Fleet: f, bucket: f.ServeBucket(), secret: secret.New().Reveal()}
	image.unit = page.After(f, "docs/hook.md", "all hosts the same unit").Text
	ownHosts := first.Addr + "," + second.Addr + " --dead-after=3s"
	image.unit = strings.Replace(image.unit, "10.0.0.1,10.0.0.2,10.0.0.3", ownHosts, 1)
	image.boot(hosts)
	for _, m := range hosts {
		systemd.RetryScript(m, "systemctl is-active etcd && test ! -e /var/lib/elastic-etcd/tls/auth-due")
		m.Shell("elastic-etcd adopt --all --yes && systemctl start elastic-etcd-maintain")
	}

	identity := first.Shell("age-keygen 2>/dev/null | tee /root/key")
	set := "elastic-etcd config set snapshot-recipient=$(age-keygen -y /root/key) " +
		"'snapshot-bucket=" + image.bucket.Location("etcd").String() + "'"
	preview := f.Shell(first, withoutMetadata+set+" --dry-run", "0", "--bootstrap-when-empty")
	lines := regexp.MustCompile(`Environment=.*`).FindAllString(preview, -1)
	f.Shell(first, withoutMetadata+set+" --yes", "0", lines...)
	f.Shell(first, withoutMetadata+"elastic-etcd doctor", "4", lines...)

	image.unit = strings.Replace(image.unit, "[Service]", "[Service]\n"+strings.Join(lines, "\n"), 1)
	for _, m := range hosts {
		systemd.PutFile(m, "/etc/systemd/system/etcd.service", image.unit)
		m.Shell("systemctl daemon-reload")
	}
	systemd.RetryScript(second, "systemctl start elastic-etcd-maintain")
	systemd.RetryScript(first, withoutMetadata+"systemctl start elastic-etcd-maintain; "+
		"! elastic-etcd doctor -o json | grep bucket-not-on-host")

	first.Shell(withoutMetadata + asAdmin(first) + " put city Berlin && elastic-etcd snapshot save")
	for _, m := range hosts {
		m.Reinstall()
	}
	image.boot(hosts)
	f.WaitStatusText(first, "has snapshots")

	systemd.PutFile(first, "/root/etcd-backup.key", identity)
	f.Shell(first, withoutMetadata+"cd /root && chmod 600 etcd-backup.key && "+offeredRestore(f, first), "0")
	systemd.RetryScript(second, asAdmin(second)+" get city | grep Berlin")
}

// withoutMetadata keeps the commands of a shell away from the metadata address.
const withoutMetadata = "export AWS_EC2_METADATA_DISABLED=true; "

// hookedImage is all that a host has after an installation.
type hookedImage struct {
	*systemd.Fleet
	bucket       *systemd.Bucket
	secret, unit string
}

func (i hookedImage) boot(hosts []*machine.Machine) {
	etcdctl, err := exec.LookPath("etcdctl")
	if err != nil {
		i.Fatal(err)
	}

	for _, m := range hosts {
		m.Copy(i.Elastic, "/usr/bin/elastic-etcd")
		m.Copy(i.Etcd, "/usr/bin/etcd")
		m.Copy(etcdctl, "/usr/bin/etcdctl")
		m.Write("/etc/etcd.secret", i.secret, 0o600)
		m.Write("/etc/systemd/system/etcd.service", i.unit, 0o644)
		i.bucket.GiveKeys(m)
		m.Boot()
		m.Run("systemctl", "enable", "--now", "--no-block", "etcd")
	}
}

func asAdmin(m *machine.Machine) string {
	return "cd /var/lib/elastic-etcd/tls && etcdctl --dial-timeout=20s --command-timeout=20s " +
		"--cacert ca.pem --cert admin.pem --key admin-key.pem --endpoints https://" + m.Addr + ":2379"
}

func offeredRestore(f *systemd.Fleet, m *machine.Machine) string {
	f.Helper()
	status := f.Shell(m, withoutMetadata+"elastic-etcd status -o json", "75")
	for _, step := range systemd.AdviceIn(status) {
		if step.If == advice.DataLost {
			return step.Command
		}
	}
	f.Fatalf("status printed %s, want a step that restores", status)
	return ""
}
