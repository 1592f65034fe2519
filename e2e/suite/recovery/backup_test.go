package recovery

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// offsite is a cluster with a secret, and an operator's directory that outlives the cluster's hosts. The directory
// holds the age identity and the rclone remote.
type offsite struct {
	*scenario.SecretGroup
	home, recipient string
}

// TestBackupOutlivesHosts follows docs/reference/backups.md. All hosts are destroyed twice. Each time, the cluster is restored on
// other hosts from the rclone remote and the age identity: first with its old secret, and then with a new one.
func TestBackupOutlivesHosts(t *testing.T) {
	need.Programs(t, "the recipe for backups", "age", "age-keygen", "rclone", "etcdctl")
	s := scenario.New(t, 3)
	old := s.Lab.Hosts(1, etcds.Usual())
	o := &offsite{SecretGroup: scenario.NewSecretGroup(s, old), home: t.TempDir()}
	o.prepare()
	o.BootAll(scenario.BootstrapReasons, "flags", old, "--new")
	o.WaitVoters(1)
	o.mustRun("elastic-etcd client add app --prefix /app/ --out app")
	o.asApp(old[0], "put /app/key plain-as-day")
	o.upload()
	o.destroy(old)

	same := s.Lab.Hosts(3, etcds.Usual())
	o.SharedFlags[1] = "--hosts=" + same[0].Addr + "," + same[1].Addr + "," + same[2].Addr
	o.mustRun(o.recipe("To get the newest one back"))
	o.wantFaultsNamed(same[0])
	o.comeBack(same, "elastic-etcd restore --identity etcd-backup.key download")
	o.wantKey(same[2])
	for _, h := range same {
		h.Kill()
	}

	again := o.mustRun("elastic-etcd restore --identity etcd-backup.key download" + o.restoreFlags(same[0]) + " || test $? = 78")
	if !regexp.MustCompile(`restore --yes --identity=/\S+/etcd-backup.key --etcdutl=\S+ /\S+/download/`).MatchString(again) {
		t.Errorf("the printed command lacks the identity: %s", again)
	}

	o.destroy(same)

	fresh := s.Lab.Hosts(1, etcds.Usual())
	o.SecretGroup = scenario.NewSecretGroup(s, fresh)
	o.comeBack(fresh, `rclone --config=rclone.conf cat backup:etcd | age -d -i etcd-backup.key | age -a -r `+o.recipient+
		` | elastic-etcd restore --identity etcd-backup.key -`)
	o.mustRun("elastic-etcd client renew app --out app")
	o.wantKey(fresh[0])
}

// recipe returns a block of the manual, with its paths moved into the operator's directory.
func (o *offsite) recipe(after string) string {
	return strings.NewReplacer("/etc/elastic-etcd", o.home, "/var/backups", o.home).Replace(page.After(o, "docs/reference/backups.md", after).Script())
}

// try runs a script in the operator's directory, with the settings of the cluster.
func (o *offsite) try(script string) (string, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = o.home
	cmd.Env = []string{"PATH=" + filepath.Dir(o.Lab.Binary()) + ":" + os.Getenv("PATH"), "HOME=" + o.home,
		"ELASTIC_ETCD_CONFIG=no", "ELASTIC_ETCD_HISTORY_DIR=" + o.home + "/history",
		"ELASTIC_ETCD_SECRET_FILE=" + o.SecretFile, "ELASTIC_ETCD_HOSTS=" + strings.TrimPrefix(o.SharedFlags[1], "--hosts=")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (o *offsite) mustRun(script string) string {
	o.Helper()
	out, err := o.try(script)
	if err != nil {
		o.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (o *offsite) prepare() {
	o.mustRun("age-keygen -o etcd-backup.key; age-keygen -o other.key")
	o.recipient = strings.TrimSpace(o.mustRun("age-keygen -y etcd-backup.key"))
	for file, after := range map[string]string{"rclone.conf": "To try it with a directory", "etcd-upload": "with mode 755"} {
		if err := os.WriteFile(filepath.Join(o.home, file), []byte(o.recipe(after)), 0o700); err != nil {
			o.Fatal(err)
		}
	}
}

// upload saves snapshots, and checks that only a successful upload updates the metric.
func (o *offsite) upload() {
	o.Helper()
	save := "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=" + o.recipient + " elastic-etcd snapshot save --dir=local --keep=1 --metrics-dir=. --run="
	metric := func(script string) string { return o.mustRun(script + "; tail -n 1 elastic-etcd-upload.prom") }
	fails := save + "/bin/false >/dev/null 2>&1 || test $? = 75"
	never := metric(fails)
	o.mustRun(save + "./etcd-upload")
	once := metric("true")
	if later := metric(fails); !strings.HasSuffix(never, " 0\n") || once == never || later != once {
		o.Errorf("after a failure: %q, a success: %q, and a failure: %q", never, once, later)
	}

	if files := strings.Fields(o.mustRun("ls local; ! grep -r plain-as-day local remote")); len(files) != 1 || !strings.HasSuffix(files[0], ".db.age") {
		o.Errorf("the host has %q", files)
	}

	o.mustRun("rm -r local")
}

func (o *offsite) destroy(hosts []*cluster.Host) {
	for _, h := range hosts {
		h.Kill()
		h.Wipe()
	}
}

// restoreFlags returns the flags of a restore on h.
func (o *offsite) restoreFlags(h *cluster.Host) string {
	util, err := etcds.EtcdutlFor(h.Version)
	if err != nil {
		o.Fatal(err)
	}
	return " --etcdutl=" + util + " --address=" + h.Addr + " --data-dir=" + h.DataDir + " " + o.VersionFlag(h)
}

// wantFaultsNamed checks that a restore that cannot decrypt the snapshot says why, and writes nothing.
func (o *offsite) wantFaultsNamed(h *cluster.Host) {
	o.Helper()
	file := []byte(o.mustRun("cat download/*"))
	flipped := bytes.Clone(file)
	flipped[len(file)/2] ^= 1
	if err := os.WriteFile(filepath.Join(o.home, "flipped"), flipped, 0o600); err != nil {
		o.Fatal(err)
	}

	for args, want := range map[string]string{
		"download":                                              "is encrypted: ",
		"--identity other.key download":                         "wrong identity",
		"--identity etcd-backup.key flipped":                    "is damaged",
		"--identity etcd-backup.key <(head -c -100 download/*)": "is truncated",
	} {
		out := o.mustRun("elastic-etcd restore --yes " + args + o.restoreFlags(h) + " || test $? = 78")
		if made, _ := filepath.Glob(h.DataDir + "/*"); !strings.Contains(out, want) || made != nil {
			o.Errorf("restore %s made %q: %s", args, made, out)
		}
	}
}

// comeBack restores on the first host, and lets the others join.
func (o *offsite) comeBack(hosts []*cluster.Host, restore string) {
	o.Helper()
	o.Log(o.mustRun(restore + o.restoreFlags(hosts[0])))
	o.BootAll(scenario.ResumeReasons, "flags", hosts[:1])
	for i := 1; i < len(hosts); i++ {
		o.BootAll("join-listed", "flags", hosts[i:i+1])
		o.WantExit(o.StartElastic(hosts[i], "promote").Wait(), 0, "promote-done")
	}
	o.WaitVoters(len(hosts))
}

func (o *offsite) asApp(h *cluster.Host, args string) string {
	o.Helper()
	return o.mustRun(`etcdctl --command-timeout=1m --dial-timeout=1m --cacert=app/ca.pem --cert=app/client.pem --key=app/client-key.pem --user="app:$(cat app/password)"` +
		" --endpoints=https://" + h.Addr + ":2379 " + args)
}

func (o *offsite) wantKey(h *cluster.Host) {
	o.Helper()
	if got := o.asApp(h, "get /app/key"); !strings.Contains(got, "plain-as-day") {
		o.Errorf("the application reads %q", got)
	}
}
