package rolling

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	dryRestart = "elastic-etcd restart --yes --dry-run"
	exitsIn    = "etcd exits in a trial start"
	// badToken is a value that every version of etcd exits on, and that only a trial start finds.
	badToken = "ETCD_AUTH_TOKEN=simpel"
	// neverServes has etcd wait for a key from a named pipe, so it neither exits nor becomes ready.
	neverServes = "ETCD_AUTH_TOKEN=jwt,pub-key=/srv/pipe,sign-method=RS256"
)

// TestTrialStart gives the settings to one member in each way that etcd takes them.
func TestTrialStart(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			f, m := singleHost(t, version, "ETCD_LOGGER=zap\n")
			h := tried{f, m}
			run := systemd.EtcdProperty(m, "InvocationID")
			h.refusesVariable()
			h.touchesNothing()
			h.leavesNothing()
			h.judgesUnits()
			if systemd.EtcdProperty(m, "InvocationID") != run {
				t.Fatal("etcd was restarted")
			}
			h.readsConfigFile()
		})
	}
}

type tried struct {
	*systemd.Fleet
	m *machine.Machine
}

// passes runs a command that must succeed without a word about the trial.
func (h tried) passes(command string) {
	h.Helper()
	out := h.Shell(h.m, command, "0")
	if regexp.MustCompile("trial start|would exit|not checked").MatchString(out) {
		h.Errorf("the trial has not passed: %s", out)
	}
	if regexp.MustCompile("have changed: .*_DIRECTORY").MatchString(out) {
		h.Errorf("a variable that systemd sets counts as a changed setting: %s", out)
	}
}

func (h tried) setDropIn(lines string) {
	systemd.PutFile(h.m, "/etc/systemd/system/etcd.service.d/try.conf", "[Service]\n"+lines+"\n")
	h.m.Shell("systemctl daemon-reload")
}

func (h tried) refusesVariable() {
	for _, outputs := range []string{"stderr", "systemd/journal", "/var/lib/etcd/log"} {
		configure(h.m, "ETCD_LOG_OUTPUTS="+outputs, badToken)
		h.Shell(h.m, "elastic-etcd restart --yes", "78", exitsIn, "invalid auth options")
	}
	configure(h.m, "ETCD_LISTEN_CLIENT_HTTP_URLS=https://"+h.m.Addr+":2380")
	h.Shell(h.m, "elastic-etcd check-config", "78", exitsIn, h.m.Addr+":2380: bind: address already in use")
	configure(h.m, "ETCD_LOG_OUTPUTS=/var/lib/etcd")
	line := strings.TrimSpace(h.m.Shell("wc -l <" + systemd.ConfigFile))
	h.Shell(h.m, "elastic-etcd check-config", "78", systemd.ConfigFile+":"+line+"\nerror: "+exitsIn, "is a directory")
}

func (h tried) touchesNothing() {
	configure(h.m, "ETCD_LOG_OUTPUTS=/var/lib/etcd/log", "ETCD_LISTEN_METRICS_URLS=unix:///var/lib/etcd/socket", "ETCD_ELECTION_TIMEOUT=50000")
	h.m.Shell("echo kept >/var/lib/etcd/socket; chown nobody /var/lib/etcd/socket")
	if !strings.HasSuffix(h.Name(), "3.4") { // it accepts no path in a URL
		h.passes(dryRestart)
	}
	h.Shell(h.m, "test ! -e /var/lib/etcd/log && cat /var/lib/etcd/socket", "0", "kept")

	// The start issues the certificates again.
	configure(h.m)
	h.passes(`key=$(sed -zn 's/^ETCD_KEY_FILE=//p' /proc/$(systemctl show -P MainPID etcd)/environ | tr -d '\0')
		mv $key /root/key; elastic-etcd check-config && test ! -e $key && mv /root/key $key`)
}

func (h tried) leavesNothing() {
	h.m.Run("mkfifo", "-m", "644", "/srv/pipe")
	configure(h.m, neverServes)
	for _, signal := range []string{"INT", "KILL"} {
		h.m.Shell("systemd-run --unit=typed --collect " + dryRestart)
		systemd.RetryScript(h.m, "grep -q elastic-etcd-trial- /proc/$(pgrep -nx etcd)/cgroup")
		h.Shell(h.m, `trial=$(pgrep -nx etcd); test $(stat -c %U /proc/$trial) = nobody &&
			nsenter -t $trial -m -S 65534 -G 65534 sh -c '! ls /var/lib/etcd/default/member && ! touch /var/lib/etcd/written'`, "0")
		// Without the caller's death, the trial would go on for 15 seconds.
		h.Shell(h.m, "systemctl kill --signal="+signal+` typed
			timeout 10 sh -c 'while systemctl list-units --all | grep -q "elastic-etcd-trial-\|typed.service"; do sleep .1; done' && pgrep -cx etcd`, "0", "1")
	}
	h.Shell(h.m, dryRestart, "0", "without a trial start", "neither served nor exited")
}

func (h tried) judgesUnits() {
	configure(h.m)
	const badFlag = "ExecStart=\nExecStart=/usr/bin/etcd --data-dir /var/lib/etcd/default --auth-token simpel"
	h.setDropIn(badFlag)
	h.Shell(h.m, dryRestart, "78", exitsIn)
	h.setDropIn(badFlag + "\nExecStartPre=/bin/mkdir -p /var/lib/etcd/default")
	h.Shell(h.m, dryRestart, "78", exitsIn)
	h.setDropIn(badFlag + "\nExecStartPre=/bin/sh -c true")
	h.Shell(h.m, dryRestart, "0", exitsIn, "unless the unit provides")
	h.setDropIn("ExecStart=\nExecStart=/usr/bin/etcd --data-dir /var/lib/etcd/default --log-outputs /var/lib/etcd/log --election-timeout=40000")
	h.passes(dryRestart)
	h.setDropIn("ExecStart=\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd\"\nEnvironment=" + badToken)
	h.Shell(h.m, dryRestart, "78", exitsIn)

	h.m.Shell(`printf '#!/bin/sh\nexec /usr/bin/etcd\n' >/usr/local/bin/run-etcd; chmod +x /usr/local/bin/run-etcd`)
	h.setDropIn("ExecStart=\nExecStart=/usr/local/bin/run-etcd")
	h.Shell(h.m, dryRestart, "0", "without a trial start: a script")
}

func (h tried) readsConfigFile() {
	const good = "data-dir: /var/lib/etcd/default\nlogger: zap\nlog-outputs: [/var/lib/etcd/log]\nelection-timeout: 2000\n"
	h.setDropIn("ExecStart=\nExecStart=/usr/bin/etcd --config-file /etc/etcd.yml")
	systemd.PutFile(h.m, "/etc/etcd.yml", good+"auth-token: simpel\n")
	h.Shell(h.m, "elastic-etcd restart --yes", "78", exitsIn, "invalid auth options")
	systemd.PutFile(h.m, "/etc/etcd.yml", good)
	h.passes(dryRestart + " && test ! -e /var/lib/etcd/log")
	h.passes("elastic-etcd restart --yes && test -e /var/lib/etcd/log")

	// Nothing keeps an etcd that is down from trying.
	systemd.PutFile(h.m, "/etc/etcd.yml", good+"auth-token: simpel\n")
	h.Shell(h.m, "systemctl stop etcd; elastic-etcd check-config", "0", "warning: "+exitsIn)
}

// TestTrialStartAgreesWithUnit compares the checks of a restart with the real start, for what a trial replaces.
func TestTrialStartAgreesWithUnit(t *testing.T) {
	f, m := singleHost(t, etcds.Some(t.Name(), etcds.Since("3.5")...)[0], "")
	h := tried{f, m}
	m.Shell(`install -d -o nobody /srv/out; head -c 32 /dev/urandom >/root/key; chmod 600 /root/key; install -m 644 /root/key /srv/key
		systemd-run --unit=occupant --socket-property=ListenStream=2390 sleep infinity`)
	const (
		log     = "Environment=ETCD_LOG_OUTPUTS="
		socket  = "Environment=ETCD_LISTEN_CLIENT_HTTP_URLS=unix://"
		key     = "Environment=ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key="
		rotate  = " ETCD_ENABLE_LOG_ROTATION=true"
		loadKey = "LoadCredential=key:/root/key\n" + key + "/run/credentials/etcd.service/key"
		dynamic = "User=allocated\nDynamicUser=yes\nRuntimeDirectory=etcd\n" + log + "/var/lib/etcd/log\n"
	)

	for _, c := range []struct{ lines, refusal string }{
		{log + "/dev/stderr", "write stderr"},
		{log + "/dev/stderr\nStandardOutput=null", ""},
		{log + "/srv/out/log", "read-only"},
		{log + "/srv/out/log" + rotate, ""},
		{log + "systemd/journal" + rotate, ""},
		{log + "/var/log/etcd/sub/log\nLogsDirectory=etcd", "no such file"},
		{socket + "/srv/out/socket", "read-only"},
		{socket + "/srv/out/socket\nReadWritePaths=/srv/out\n" + log + "/tmp/log", ""},
		{"RuntimeDirectory=etcd\nExecStart=\nExecStart=/usr/bin/etcd --listen-client-http-urls=unix://${RUNTIME_DIRECTORY}/socket", ""},
		{"ReadOnlyPaths=/var/lib/etcd/default/member/wal", "read-only"},
		{"ReadWritePaths=/srv/missing", "does not exist"},
		{"RestrictAddressFamilies=\nRestrictAddressFamilies=AF_UNIX", "RestrictAddressFamilies="},
		{"Environment=ETCD_LISTEN_METRICS_URLS=http://localhost:2390", "another program"},
		{key + "/srv/key\nTemporaryFileSystem=/srv", exitsIn},
		{key + "/mnt/key\nBindPaths=/srv:/mnt", ""},
		{loadKey + ",ttl=never", exitsIn},
		{"LoadCredential=key:/root/key\nExecStart=\nExecStart=/usr/bin/etcd --auth-token=jwt,sign-method=HS256,priv-key=${CREDENTIALS_DIRECTORY}/key", ""},
		{"LogsDirectory=etcd\nExecStart=\nExecStart=/usr/bin/etcd --log-outputs=${LOGS_DIRECTORY}/sub/log", "/var/log/etcd/sub/log"},
		{"User=root\nReadWritePaths=/srv/out\n" + log + "/srv/out/log", "permission denied"}, // the unit has no capabilities
		{dynamic + loadKey, ""},
		{dynamic + socket + "/run/etcd/socket", ""},
		{dynamic + key + "/srv/key,ttl=never", exitsIn},
	} {
		t.Log(c.lines)
		h.setDropIn(c.lines)
		h.agreesWithStart(c.refusal)
	}
}

// agreesWithStart checks that a restart is refused with this text and that etcd cannot start or, without a text, that
// there is no warning and etcd starts. It leaves etcd running.
func (h tried) agreesWithStart(refusal string) {
	h.Helper()
	const restart = "systemctl reset-failed etcd; timeout 60 systemctl restart etcd && test $(systemctl is-active etcd) = active"
	if refusal == "" {
		h.passes(dryRestart)
		h.Shell(h.m, restart, "0")
		return
	}

	h.Shell(h.m, dryRestart, "78", refusal)
	h.Shell(h.m, restart, "1")
	h.setDropIn("")
	h.Shell(h.m, restart, "0")
}

// TestTrialStartIsolatesItself has a drop-in for all services, as in LXC, turn off what the trial asks of systemd.
func TestTrialStartIsolatesItself(t *testing.T) {
	f, m := singleHost(t, etcds.Some(t.Name(), etcds.Since("3.4")...)[0], "ETCD_LOGGER=zap\n")
	h := tried{f, m}
	systemd.PutFile(m, "/run/systemd/system/service.d/zzz.conf",
		"[Service]\nPrivateNetwork=no\nProtectSystem=no\nProtectHome=no\nPrivateTmp=no\nInaccessiblePaths=\n")
	m.Shell("systemctl daemon-reload; mkfifo -m 644 /srv/pipe")

	h.passes(dryRestart)
	configure(m, badToken)
	h.Shell(m, dryRestart, "78", exitsIn, "invalid auth options")

	configure(m, neverServes)
	m.Shell("systemd-run --unit=typed --collect " + dryRestart)
	systemd.RetryScript(m, "grep -q elastic-etcd-trial- /proc/$(pgrep -nx etcd)/cgroup")
	h.Shell(m, "nsenter -t $(pgrep -nx etcd) -m touch /var/lib/etcd/default/member/written", "1", "Read-only")
	h.Shell(m, "touch /var/lib/etcd/written && stat -fc %T /dev/pts", "0", "devpts")
}

// TestTrialStartInRollout has the trial run in the sandbox of maintain, and with the binary of an upgrade.
func TestTrialStartInRollout(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := rolloutHosts(f, 3)
	a, b := hosts[0], hosts[1]
	for _, m := range hosts {
		f.AddEtcdPackages(m, "3.5", "3.6")
	}

	waitAllHealthy(a)
	before := etcdRuns(hosts)
	b.Shell("cp " + systemd.ConfigFile + " /root/good.conf")
	configure(b, badToken)
	f.Shell(a, restartAll, "78", fmt.Sprintf("host %q", b.Addr), exitsIn, "invalid auth options")
	f.Shell(b, "elastic-etcd upgrade --to=3.6 --dry-run", "78", "with etcd 3.5.", exitsIn)
	if now := etcdRuns(hosts); !slices.Equal(now, before) {
		t.Fatalf("an etcd has restarted: %q, and before %q", now, before)
	}

	systemd.PutFile(b, "/etc/systemd/system/etcd.service.d/script.conf", "[Service]\nExecStart=\nExecStart=/usr/local/bin/run-etcd\n")
	configure(b)
	b.Shell(`printf '#!/bin/sh\nexec /usr/bin/etcd\n' >/usr/local/bin/run-etcd; chmod +x /usr/local/bin/run-etcd; systemctl daemon-reload`)
	const trials = "journalctl --sync; journalctl -q | grep -c 'Started.*Trial start' || true"
	earlier := strings.TrimSpace(a.Shell(trials))
	out := f.Shell(a, restartAll, "0")
	if !regexp.MustCompile(regexp.QuoteMeta(b.Addr) + `.*without a trial start`).MatchString(out) {
		t.Error("the output does not name the host that has made no trial")
	}

	// One operation checks several times, and pays for one trial.
	f.Shell(a, fmt.Sprintf("test $(%s) = $((%s + 1))", trials, earlier), "0")
}
