package setup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const otherInitialMembers = "127.89.0.1,127.89.0.2,127.89.0.4"

// TestOrder: the secret and the configuration file are written before setup stops the cluster that the distribution's
// package has started, so that this cluster cannot start again after a crash. etcd is started last.
func TestOrder(t *testing.T) {
	h := newHost(t)
	h.runsOn(packageData, "active")
	want := func(present map[string]bool) func() {
		return func() {
			for file, is := range present {
				if h.has(file) != is {
					t.Errorf("after %q, the presence of %s is %t", h.calls, file, !is)
				}
			}
		}
	}

	h.before = map[string]func(){
		"stop " + etcdUnit:    want(map[string]bool{SecretPath: true, confwrite.Path: true, dataDir + "/member": true, markFile: false}),
		"restart " + etcdUnit: want(map[string]bool{dataDir + "/member": false, dataDir + "/member.package-*/wal/*.wal": true, markFile: true}),
	}
	h.setUp(h.request(), InstallSecret, Write, Archive, AllowBootstrap, ScheduleSnapshots, Enable, Enable, Start, Start)
	h.wantCalls("reload", "stop "+etcdUnit, "enable "+snapshotTimer, "reload", "restart "+snapshotTimer, "enable "+etcdUnit, "enable "+timer, "reload", "restart "+timer, "restart "+etcdUnit)
}

// TestSecretIsPrivate: the secret is in one file, which only root can read.
func TestSecretIsPrivate(t *testing.T) {
	h := newHost(t)
	defer syscall.Umask(syscall.Umask(0))
	h.setUpInitialMember()
	h.wantPrivateSecret()
	if strings.Contains(h.read(confwrite.Path), h.secret[0].Secret().Reveal()) {
		t.Error("the configuration has the secret")
	}
}

func TestSecretOfUserDataBecomesPrivate(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: only root can give a file to root")
	}
	h := newHost(t)
	h.write(SecretPath, string(confwrite.SecretText(h.secret)), 0o644)
	h.setUpInitialMember()
	h.wantPrivateSecret()
}

func (h *testHost) wantPrivateSecret() {
	h.Helper()
	info, err := os.Stat(h.root + SecretPath)
	h.must(err)
	if same := h.read(SecretPath) == string(confwrite.SecretText(h.secret)); info.Mode() != 0o600 || !same {
		h.Errorf("the secret has mode %s, and is the given one: %t", info.Mode(), same)
	}
}

// TestRefusals: a refusal leaves the host as it was, and a masked unit masked.
func TestRefusals(t *testing.T) {
	mistake := exit.Refused(errors.New("a mistake"))
	member := func(h *testHost) { h.setUpInitialMember(); h.runsOn(memberData, "inactive") }
	for name, c := range map[string]struct {
		prepare func(*testHost, *Request)
		code    int
		says    string
	}{
		"no hosts":          {func(_ *testHost, r *Request) { r.Flags = confwrite.Flags{} }, exit.CodeUsage, "--hosts"},
		"no secret":         {func(_ *testHost, r *Request) { r.Secret = nil }, exit.CodeUsage, "secret new"},
		"no founders":       {func(_ *testHost, r *Request) { r.Flags = confwrite.Flags{"endpoints": "127.89.0.2"} }, exit.CodeUsage, "--new needs the list of initial members"},
		"a new restore":     {func(_ *testHost, r *Request) { r.NoStart = true }, exit.CodeUsage, "could bootstrap an empty cluster"},
		"no etcd":           {func(h *testHost, _ *Request) { h.units[etcdUnit] = generator.State{Load: "not-found"} }, joiner.ExitNeedsHuman, "there is no unit etcd.service"},
		"used data":         {func(h *testHost, _ *Request) { h.runsOn(usedData, "active") }, joiner.ExitNeedsHuman, "elastic-etcd adopt"},
		"another cluster":   {func(h *testHost, _ *Request) { h.runsOn(memberData, "active") }, joiner.ExitNeedsHuman, "elastic-etcd adopt"},
		"used and masked":   {func(h *testHost, _ *Request) { h.runsOn(usedData, "inactive"); h.mask("masked") }, joiner.ExitNeedsHuman, "elastic-etcd adopt"},
		"masked until boot": {func(h *testHost, _ *Request) { h.mask("masked-runtime"); h.draftErr = mistake }, joiner.ExitNeedsHuman, "a mistake"},
		"a cluster in another data dir": {func(h *testHost, r *Request) {
			h.runsOn(memberData, "active")
			r.Flags["data-dir"] = h.root + "/srv/etcd"
		}, joiner.ExitNeedsHuman, "elastic-etcd adopt"},
		"another configuration": {func(h *testHost, _ *Request) {
			h.write(confwrite.Path, "ELASTIC_ETCD_HOSTS=127.89.0.9\n", 0o644)
		}, joiner.ExitNeedsHuman, "if the cluster is running"},
		"only further settings": {func(h *testHost, _ *Request) {
			h.write(confwrite.Path, "AWS_CA_BUNDLE=/etc/ca.pem\n", 0o644)
		}, joiner.ExitNeedsHuman, "names no cluster"},
		"a file that wins": {func(h *testHost, _ *Request) {
			h.write(confwrite.Path+".d/hosts.conf", "ELASTIC_ETCD_HOSTS=127.89.0.9\n", 0o644)
		}, joiner.ExitNeedsHuman, "would take precedence"},
		"a directory that all can write": {func(h *testHost, _ *Request) {
			h.must(os.Chmod(h.root+filepath.Dir(confwrite.Path), 0o777))
		}, joiner.ExitNeedsHuman, "only root must be able to change"},
		"a damaged secret":            {func(h *testHost, _ *Request) { h.write(SecretPath, "text\n", 0o600) }, joiner.ExitNeedsHuman, "does not overwrite it"},
		"another secret for a member": {func(h *testHost, r *Request) { member(h); r.Secret = newSecret(h.T) }, joiner.ExitNeedsHuman, "another secret"},
		"another directory for a member": {func(h *testHost, r *Request) {
			member(h)
			r.Flags["data-dir"] = h.root + "/srv/etcd"
			r.Secret = newSecret(h.T)
		}, joiner.ExitNeedsHuman, "name another directory"},
		"a second unit": {func(h *testHost, r *Request) {
			member(h)
			h.units["etcd2.service"] = h.units[etcdUnit]
			r.Flags["unit"] = "etcd2.service"
			r.Flags["data-dir"] = h.root + "/srv/etcd"
		}, joiner.ExitNeedsHuman, "names another unit"},
		"a second secret":           {func(h *testHost, r *Request) { member(h); r.Secret = append(newSecret(h.T), h.secret...) }, joiner.ExitNeedsHuman, "to begin a rotation"},
		"the draft fails its check": {func(h *testHost, _ *Request) { h.runsOn(packageData, "active"); h.draftErr = mistake }, joiner.ExitNeedsHuman, "a mistake"},
		"the host fails its check":  {func(h *testHost, _ *Request) { h.runsOn(packageData, "active"); h.hostErr = mistake }, joiner.ExitNeedsHuman, "this host was left unchanged"},
		"a masked host fails it":    {func(h *testHost, _ *Request) { h.mask("masked"); h.hostErr = mistake }, joiner.ExitNeedsHuman, "this host was left unchanged"},
		"an update fails its check": {func(h *testHost, r *Request) {
			member(h)
			r.Flags["dead-after"], h.hostErr = "3s", mistake
		}, joiner.ExitNeedsHuman, "this host was left unchanged"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			req := h.request()
			c.prepare(h, &req)
			_, err := h.leavesNoTrace(req)
			h.wantError(err, c.code, c.says)
		})
	}
}

// TestDryRun: a dry run changes nothing, and reports the actions that the real run then takes.
func TestDryRun(t *testing.T) {
	seen := map[Action]bool{
		Unmask:      true, // covered by TestDryRunOfMaskedUnit
		ChangeOwner: true, // needs root, and is covered by TestSystemdSetupKeepsTheDataDisk
	}
	for name, prepare := range map[string]func(*testHost, *Request){
		"a new host":     func(*testHost, *Request) {},
		"a package":      func(h *testHost, _ *Request) { h.runsOn(packageData, "active") },
		"only our etcd":  func(h *testHost, _ *Request) { h.units[etcdUnit] = noUnit; h.install("3.6") },
		"both etcds":     func(h *testHost, _ *Request) { h.write("/usr/bin/etcd", "", 0o755); h.install("3.6") },
		"without --new":  func(h *testHost, r *Request) { h.setUpInitialMember(); r.New = false },
		"no snapshots":   func(h *testHost, r *Request) { h.setUpInitialMember(); r.DailySnapshot = "no" },
		"for a restore":  func(h *testHost, r *Request) { h.setUpInitialMember(); r.New, r.NoStart = false, true },
		"another secret": func(h *testHost, r *Request) { h.setUpInitialMember(); r.Secret = newSecret(h.T) },
		"a firewall":     func(h *testHost, r *Request) { h.firewall.closed, r.OpenFirewall = true, true },
		"a kept disk":    func(h *testHost, _ *Request) { h.must(datadir.RecordOrigin(h.root+dataDir, h.attachDisk())) },
		"another list": func(h *testHost, r *Request) {
			h.setUpInitialMember()
			h.runsOn(unformedData, "activating")
			r.Flags["hosts"] = otherInitialMembers
		},
		"an inheritance":  joinMembersWithV2,
		"only the binary": hasOnlyBinary,
		"a later package": getsPackageLater,
		"a container":     runsContainer,
		"--inherit=no": func(h *testHost, r *Request) {
			joinMembersWithV2(h, r)
			_, err := h.run(*r)
			h.must(err)
			r.Inherit = "no"
		},
	} {
		h := newHost(t)
		req := h.request()
		prepare(h, &req)
		dry := req
		dry.DryRun = true
		report, err := h.leavesNoTrace(dry)
		if err != nil || len(h.calls) > 0 {
			t.Errorf("%s: systemd got %q: %v", name, h.calls, err)
		}
		h.setUp(req, actionsOf(report)...)
		for _, action := range actionsOf(report) {
			seen[action] = true
		}
	}

	for action := range wording {
		if !seen[action] {
			t.Errorf("no dry run has the action %s", action)
		}
	}
}

func TestDryRunOfMaskedUnit(t *testing.T) {
	h := newHost(t)
	h.mask("masked")
	dry := h.request()
	dry.DryRun = true
	h.setUp(dry, Unmask)
	h.wantCalls()
	h.setUp(h.request(), Unmask, InstallSecret, Write, AllowBootstrap, ScheduleSnapshots, Enable, Enable, Start, Start)
}

// TestWriteBeforeTheStop: a client writes to the package's cluster after setup has found it empty.
func TestWriteBeforeTheStop(t *testing.T) {
	h := newHost(t)
	h.runsOn(packageData, "active")
	h.before = map[string]func(){"stop " + etcdUnit: func() { h.runsOn(usedData, "active") }}
	_, err := h.run(h.request())
	h.wantError(err, joiner.ExitNeedsHuman, "To start it again, run: systemctl start etcd.service")
	if !h.has(dataDir+"/member/wal") || h.has(confwrite.Path) || h.has(SecretPath) {
		t.Errorf("the host is\n%s", h.state())
	}
}

// TestAgain: repeating the same command changes nothing, and does not interrupt an initial member that is waiting for
// the others.
func TestAgain(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.setUp(h.request())
	h.wantCalls()
	h.runsOn(unformedData, "activating")
	h.setUp(h.request())
	h.wantCalls()

	withoutNew := h.request()
	withoutNew.New = false
	h.setUp(withoutNew, ForbidBootstrap)
	h.wantCalls()
}

// TestMemberIsLeftRunning: on a member, setup writes the new settings and keeps the lines that the operator has added.
// It does not restart etcd, and does not permit a bootstrap.
func TestMemberIsLeftRunning(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(memberData, "active")
	h.write(confwrite.Path, h.read(confwrite.Path)+"ETCD_LOG_LEVEL=warn\n", 0o644)
	report := h.setUp(h.request().with("hosts", founders+",127.89.0.4,127.89.0.5"), Write, ForbidBootstrap)
	h.wantCalls("reload")
	for _, line := range []string{"ETCD_LOG_LEVEL=warn\n", "ELASTIC_ETCD_CLUSTER_SIZE=5\n"} {
		if !strings.Contains(h.read(confwrite.Path), line) {
			t.Errorf("%q is not in\n%s", line, h.read(confwrite.Path))
		}
	}

	for _, says := range []string{"was not restarted", "stays in it despite --new"} {
		if !slices.ContainsFunc(advice.Strings(report.Warnings), func(w string) bool { return strings.Contains(w, says) }) {
			t.Errorf("%q is not in the warnings %q", says, report.Warnings)
		}
	}

	if h.has(markFile) || !h.has(dataDir+"/member/wal") {
		t.Errorf("the host is\n%s", h.state())
	}
}

func TestSettingsOfTimersNeedNoRestart(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(memberData, "active")
	report := h.setUp(h.request().with("snapshot-every", "10s").with("metrics-dir", "/var/lib/metrics"), Write, ForbidBootstrap)
	if slices.ContainsFunc(advice.Strings(report.Warnings), func(w string) bool { return strings.Contains(w, "restart") }) {
		t.Errorf("the warnings are %q", report.Warnings)
	}
}

func TestFollowsMovedData(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(memberData, "inactive")
	h.must(os.CopyFS(h.root+"/srv/etcd", os.DirFS(h.root+dataDir)))
	h.setUp(h.request().with("data-dir", h.root+"/srv/etcd"), Write, ForbidBootstrap, Start)
}

// TestCorrection: if the cluster never formed, setup replaces the list of hosts and the secret. The old data and the
// old secret are archived.
func TestCorrection(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(unformedData, "activating")
	former := h.read(SecretPath)
	h.secret = newSecret(t)
	report := h.setUp(h.request().with("hosts", otherInitialMembers), ArchiveUnformed, ArchiveSecret, InstallSecret, Write, AllowBootstrap, Start)
	h.wantCalls("stop "+etcdUnit, "reload", "restart "+etcdUnit)
	h.wantPrivateSecret()
	if h.read(report.Changes[1].What) != former || !h.has(dataDir+"/member.unformed-*/wal/*.wal") || h.read(markFile) != otherInitialMembers+"\n" {
		t.Errorf("the host is\n%s", h.state())
	}
}

// TestFormedBeforeTheStop: the cluster forms after setup has seen that it had not formed, but before setup stops etcd.
// A different secret does not require the data to be moved, so only the check after the stop keeps the host in its
// cluster.
func TestFormedBeforeTheStop(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(unformedData, "activating")
	h.before = map[string]func(){"stop " + etcdUnit: func() { h.runsOn(memberData, "active") }}
	req := h.request()
	req.Secret = newSecret(t)
	_, err := h.run(req)
	h.wantError(err, joiner.ExitNeedsHuman, "was left in place, because")
	h.wantPrivateSecret()
}

func TestNoStart(t *testing.T) {
	h := newHost(t)
	req := h.request()
	req.New, req.NoStart = false, true
	report := h.setUp(req, InstallSecret, Write, ScheduleSnapshots, Enable, Enable, Start)
	if etcd := h.units[etcdUnit]; !report.Stopped || etcd.Active != "inactive" || etcd.File != "enabled" {
		t.Errorf("etcd is %+v, and reported as stopped: %t", etcd, report.Stopped)
	}
}
