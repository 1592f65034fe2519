package autoscaling

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// group is an auto-scaling group. Its hosts boot from one image, and cloud-init gives all of them the user
// data of contrib. The tests see them only from outside.
type group struct {
	*systemd.Fleet
	minor    string             // of the etcd in the image
	hosts    []*machine.Machine // those that are on, the oldest first
	launched []*machine.Machine // all, for their journals

	operator            *machine.Machine // not a member. /root has etcd.secret and etcd-backup.key
	bucket              *systemd.Bucket  // nil if the group uses the discovery service
	discovery, userData string           // a shell needs the token's URL in quotes
	hostKeys            environ.Vars     // for the bucket, if they differ from those of the operator
	app                 *groupClient
}

// newGroup prepares what must exist before the first host boots, with the token in a bucket. The user data passes flags
// to setup.
func newGroup(t *testing.T, flags ...string) *group {
	t.Helper()
	g := newOperator(t)
	g.bucket = g.ServeBucket()
	g.bucket.GiveKeys(g.operator)
	g.bootOperator()
	g.discovery = g.bucket.NewToken(g.operator, 3)
	g.userData = g.fillUserData(flags)
	return g
}

// newServiceGroup is like newGroup, but the operator's machine runs the discovery service, and a store for rclone.
func newServiceGroup(t *testing.T, flags ...string) *group {
	t.Helper()
	need.Programs(t, "the upload hook", "rclone")
	g := newOperator(t)
	g.Listen(systemd.PackageSiteAddr, 80) // gives this process an address in the network
	g.bootOperator()
	g.operator.Shell(`mkdir -p ` + remoteDir + `
		systemd-run --unit=discovery -p StateDirectory=discovery elastic-etcd discovery serve --listen ` + g.operator.Addr + `:8087 --data /var/lib/discovery/db
		systemd-run --unit=remote rclone serve webdav --addr ` + g.operator.Addr + `:8080 ` + remoteDir)
	g.Discovery = g.operator
	g.discovery = g.NewToken(3)
	g.userData = g.fillUserData(flags)
	return g
}

// newOperator returns a group that has only the operator's machine, which is off.
func newOperator(t *testing.T) *group {
	t.Helper()
	slots.Parallel(t)
	need.Programs(t, "a group of hosts", "cloud-init", "age-keygen", "journalctl")
	g := &group{Fleet: &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()}, minor: etcds.Usual()}
	g.operator = g.Machine()
	g.operator.Copy(g.Elastic, "/usr/bin/elastic-etcd")
	t.Cleanup(g.logJournalsOnFailure)
	return g
}

func (g *group) bootOperator() {
	g.Helper()
	g.operator.Boot()
	g.operator.Shell("cd /root; umask 077; elastic-etcd secret new >etcd.secret; age-keygen -o etcd-backup.key")
}

// remoteDir is the operator's directory for the snapshots that rclone uploads.
const remoteDir = "/srv/remote"

// remote is the name of remoteDir for rclone.
func (g *group) remote() string { return `:webdav,url="http://` + g.operator.Addr + `:8080":` }

// fillUserData fills in the example user data, as the comment in that file describes.
func (g *group) fillUserData(flags []string) string {
	g.Helper()
	file := "cloud-init.yaml"
	if g.bucket == nil {
		file = "service-and-rclone.yaml"
	}

	example, err := os.ReadFile(repo.Path("contrib/cloud-config/" + file))
	if err != nil {
		g.Fatal(err)
	}

	systemd.PutFile(g.operator, "/root/"+file, strings.NewReplacer(
		"@REPOSITORY_URL@", "https://packages.example.org", // never contacted, because the image has the packages
		"@DISCOVERY_URL@", g.discovery,
		"@SNAPSHOT_RECIPIENT@", strings.TrimSpace(g.operator.Run("age-keygen", "-y", "/root/etcd-backup.key")),
		"@SNAPSHOT_REMOTE@", g.remote(),
		" --group ", " --group "+strings.Join(flags, " ")+" ",
	).Replace(string(example)))
	return g.operator.Shell(`cd /root; sed -n 's/^#   //p' ` + file + ` | sh -e; cat user-data`)
}

// cloudConfig restricts cloud-init to one data source, and to the modules that the user data needs.
const cloudConfig = `datasource_list: [NoCloud]
datasource: {NoCloud: {fs_label: null}}
network: {config: disabled}
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
`

// image creates a host that has the files of our packages, cloud-init and the user data.
func (g *group) image() *machine.Machine {
	g.Helper()
	m := g.Machine()
	m.KeepJournal()
	m.Write("/etc/resolv.conf", "", 0o644) // no server: a query fails at once
	m.Copy(g.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator")
	g.AddEtcdPackages(m, g.minor)
	units, _ := filepath.Glob(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd*"))
	for _, unit := range units {
		text, err := os.ReadFile(unit)
		if err != nil {
			g.Fatal(err)
		}
		m.Write(strings.TrimPrefix(unit, repo.Path("contrib/systemd")), string(text), 0o644)
	}

	m.Write("/etc/systemd/system/elastic-etcd-maintain.timer.d/soon.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=10s\nOnUnitInactiveSec=10s\nRandomizedDelaySec=2s\n", 0o644)
	m.Write(systemd.ConfigFile+".d/health.conf", "ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381\n", 0o644)
	if g.bucket != nil {
		g.bucket.GiveKeys(m)
	}

	if g.hostKeys != nil {
		m.Write(bucket.DefaultCredentialsFile, credentialsFile(g.hostKeys), 0o600)
	}

	g.seedCloudInit(m)
	return m
}

// seedCloudInit enables the units of cloud-init, and puts the user data where NoCloud finds it.
func (g *group) seedCloudInit(m *machine.Machine) {
	g.Helper()
	m.Write("/etc/cloud/cloud.cfg.d/99-test.cfg", cloudConfig, 0o644)
	m.Write("/var/lib/cloud/seed/nocloud/meta-data", "instance-id: "+m.Name+"\n", 0o644)
	m.Write("/var/lib/cloud/seed/nocloud/user-data", g.userData, 0o600)
	m.Link("/lib/systemd/system/cloud-init.target", "/etc/systemd/system/multi-user.target.wants/cloud-init.target")
	stages, _ := filepath.Glob("/lib/systemd/system/cloud-*.service") // their names depend on the version
	for _, unit := range stages {
		if !strings.Contains(unit, "hotplug") {
			m.Link(unit, "/etc/systemd/system/cloud-init.target.wants/"+filepath.Base(unit))
		}
	}
}

// launch boots n new hosts. It does not wait for their etcd.
func (g *group) launch(n int) {
	g.Helper()
	for range n {
		m := g.image()
		g.launched = append(g.launched, m)
		g.powerOn(m)
	}
}

func (g *group) powerOn(hosts ...*machine.Machine) {
	g.Helper()
	for _, m := range hosts {
		g.Logf("%s boots", m.Name)
		m.Boot()
		g.setHosts(append(g.hosts, m))
	}
}

// terminate powers hosts off cleanly, all at the same moment.
func (g *group) terminate(hosts ...*machine.Machine) {
	g.Helper()
	start := time.Now()
	for _, m := range hosts {
		m.PressPowerButton()
	}
	for _, m := range hosts {
		m.WaitOff()
	}
	g.Logf("the power-off of %s took %s", namesOf(hosts), time.Since(start).Round(100*time.Millisecond))
	g.forget(hosts)
}

func (g *group) forget(gone []*machine.Machine) {
	g.setHosts(filter.Drop(g.hosts, func(m *machine.Machine) bool { return slices.Contains(gone, m) }))
}

func (g *group) setHosts(hosts []*machine.Machine) {
	g.hosts = hosts
	if g.app != nil && len(hosts) > 0 {
		g.app.SetEndpoints(endpointsOf(hosts)...)
	}
}

func namesOf(hosts []*machine.Machine) (names []string) {
	for _, m := range hosts {
		names = append(names, m.Name)
	}
	return names
}

func endpointsOf(hosts []*machine.Machine) (urls []string) {
	for _, m := range hosts {
		urls = append(urls, "https://"+m.Addr+":2379")
	}
	return urls
}

// waitFor waits until check returns nil.
func (g *group) waitFor(what string, check func() error) {
	g.Helper()
	start := time.Now()
	g.operator.WaitFor(what, "discovery.service", func() error {
		err := check()
		if err != nil {
			time.Sleep(100 * time.Millisecond) // WaitFor pauses four times as long as a check took
		}
		return err
	})
	g.Logf("%s: after %s", what, time.Since(start).Round(100*time.Millisecond))
}

// ask runs a command of elastic-etcd on the operator's machine, and returns its standard output.
func (g *group) ask(command string) (string, error) {
	out, err := g.operator.Try("sh", "-c", "cd /root; AWS_EC2_METADATA_DISABLED=true elastic-etcd "+command+` --secret-file etcd.secret --discovery "$0" 2>stderr`, g.discovery)
	if err != nil {
		err = fmt.Errorf("%w\n%s", err, g.operator.Run("cat", "/root/stderr"))
	}
	return out, err
}

// uploaded returns the names of the snapshots in the bucket, the oldest first.
func (g *group) uploaded() []string {
	g.Helper()
	if g.bucket != nil {
		return g.bucket.Snapshots()
	}
	return strings.Fields(g.operator.Shell("cd " + remoteDir + "; ls | grep '[.]db[.]age$' || true"))
}

func (g *group) waitForUpload() {
	g.Helper()
	g.waitFor("an uploaded snapshot", func() error {
		if len(g.uploaded()) == 0 {
			return errors.New("the bucket is empty")
		}
		return nil
	})
}

// routineLine matches what etcd logs, and what systemd logs about each run of a timer.
var routineLine = regexp.MustCompile(` etcd\[|Starting elastic-etcd-maintain|Finished |Deactivated `)

// logJournalsOnFailure logs what elastic-etcd, cloud-init and the units of etcd have said on each host.
func (g *group) logJournalsOnFailure() {
	if !g.Failed() {
		return
	}
	for _, m := range g.launched {
		var kept []string
		for line := range strings.Lines(m.Journal("--output=short-precise", "--unit=*etcd*", "--unit=cloud-final.service")) {
			if !routineLine.MatchString(line) {
				kept = append(kept, line)
			}
		}
		faillog.Add(g, "the journal of "+m.Name, strings.Join(kept[max(0, len(kept)-60):], ""))
	}
}
