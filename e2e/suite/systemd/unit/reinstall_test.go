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
	loseAllAndRestore(t, "--bootstrap-when-empty")
}

func TestSystemdStandingNewKeepsTheBucket(t *testing.T) { loseAllAndRestore(t, "--new") }

func loseAllAndRestore(t *testing.T, flag string) {
	need.Programs(t, "a restore from a bucket", "age-keygen", "etcdctl")
	f := systemd.NewFleet(t, "/")
	first, second := f.Machine(), f.Machine()
	hosts := []*machine.Machine{first, second}
	image, identity := giveBucket(f, first, second, flag)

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

// giveBucket bootstraps two hosts whose hook has this flag, and follows config set until they have a bucket. It returns
// the image with the lines that config set has asked for, and the key of the snapshots.
func giveBucket(f *systemd.Fleet, first, second *machine.Machine, flag string) (image hookedImage, identity string) {
	hosts := []*machine.Machine{first, second}
	image = hookedImage{Fleet: f, bucket: f.ServeBucket(), secret: secret.New().Reveal()}
	image.unit = page.After(f, "docs/hook.md", "all hosts the same unit").Text
	ownHosts := first.Addr + "," + second.Addr + " --dead-after=3s"
	image.unit = strings.Replace(image.unit, "10.0.0.1,10.0.0.2,10.0.0.3", ownHosts, 1)
	image.unit = strings.Replace(image.unit, "--bootstrap-when-empty", flag, 1)
	image.boot(hosts)
	for _, m := range hosts {
		systemd.RetryScript(m, "systemctl is-active etcd && test ! -e /var/lib/elastic-etcd/tls/auth-due")
		m.Shell("elastic-etcd adopt --all --yes && systemctl start elastic-etcd-maintain")
	}

	identity = first.Shell("age-keygen 2>/dev/null | tee /root/key")
	set := "elastic-etcd config set snapshot-recipient=$(age-keygen -y /root/key) " +
		"'snapshot-bucket=" + image.bucket.Location("etcd").String() + "'"
	preview := f.Shell(first, withoutMetadata+set+" --dry-run", "78", flag)
	lines := regexp.MustCompile(`Environment=.*`).FindAllString(preview, -1)
	f.Shell(first, withoutMetadata+set+" --yes", "78", lines...)
	f.Shell(first, withoutMetadata+"elastic-etcd config show | grep s3://", "1")

	withoutBucket := image.unit
	image.unit = strings.Replace(image.unit, "[Service]", "[Service]\n"+strings.Join(lines, "\n"), 1)
	install := func(m *machine.Machine, unit string) {
		systemd.PutFile(m, "/etc/systemd/system/etcd.service", unit)
		m.Shell("systemctl daemon-reload")
	}
	install(first, image.unit)
	f.Shell(first, withoutMetadata+set+" --yes", "78", lines...)
	install(second, image.unit)
	if said := f.Shell(first, withoutMetadata+set+" --yes", "0"); strings.Contains(said, "remove") {
		f.Errorf("config set advises to remove the lines that it has asked for")
	}
	f.Shell(first, withoutMetadata+strings.Replace(set, "/etcd?", "/other?", 1)+" --yes", "78", "Remove the bucket")

	// A host that loses the lines later takes the bucket from the cluster.
	install(first, withoutBucket)
	f.Shell(first, withoutMetadata+"elastic-etcd check-config", "0", lines...)
	systemd.RetryScript(first, withoutMetadata+"systemctl start elastic-etcd-maintain; "+
		"elastic-etcd doctor -o json | grep bucket-not-on-host")
	f.Shell(first, withoutMetadata+"elastic-etcd doctor", "4", lines...)
	install(first, image.unit)
	systemd.RetryScript(second, "systemctl start elastic-etcd-maintain")
	systemd.RetryScript(first, withoutMetadata+"systemctl start elastic-etcd-maintain; "+
		"! elastic-etcd doctor -o json | grep bucket-not-on-host")
	return image, identity
}

// TestSystemdSetupKeepsTheBucket gives a host the flag after config set has given it a bucket.
func TestSystemdSetupKeepsTheBucket(t *testing.T) {
	need.Programs(t, "an upload to a bucket", "age-keygen")
	f := systemd.NewFleet(t, "/")
	bucket, m := f.ServeBucket(), f.Install()
	bucket.GiveKeys(m)
	m.Boot()

	setup := withoutMetadata + "elastic-etcd setup --secret-file=/etc/db.secret --hosts=" + m.Addr
	f.Shell(m, createSecret+"; "+setup+" --new", "0")
	f.Shell(m, withoutMetadata+"elastic-etcd config set --yes snapshot-recipient=$(age-keygen | age-keygen -y) "+
		"'snapshot-bucket="+bucket.Location("etcd").String()+"'", "0")

	setup += "," + f.Discovery.Addr + " --bootstrap-when-empty"
	refusal := f.Shell(m, setup, "78", "is not configured locally on this host")
	lines := regexp.MustCompile(`ELASTIC_ETCD_SNAPSHOT_\S+`).FindAllString(refusal, -1)
	systemd.PutFile(m, regexp.MustCompile(`/etc/\S+\.conf`).FindString(refusal), strings.Join(lines, "\n")+"\n")
	f.Shell(m, setup, "0")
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
