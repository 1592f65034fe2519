package systemd

import (
	"os/exec"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// PutFile writes a file on a running machine.
func PutFile(m *machine.Machine, path, content string) {
	m.Run("sh", "-ec", `mkdir -p "$(dirname "$1")" && printf %s "$2" >"$1"`, "sh", path, content)
}

// Environ returns the environment of the running etcd.
func Environ(m *machine.Machine, unit string) []string {
	return strings.Split(m.Run("sh", "-ec", `cat /proc/$(systemctl show -P MainPID "$1")/environ`, "sh", unit), "\x00")
}

// WantEnviron checks that the environment of a unit's main process contains these NAME=VALUE entries.
func (f *Fleet) WantEnviron(m *machine.Machine, unit string, want ...string) {
	f.Helper()
	got := Environ(m, unit)
	for _, w := range want {
		if !slices.Contains(got, w) {
			f.Fatalf("%q is not in the environment of %s: %q", w, unit, got)
		}
	}
}

// ConfigFile is the configuration file of elastic-etcd on a machine.
const ConfigFile = "/etc/elastic-etcd/elastic-etcd.conf"

// PostToGateway sends a request to etcd's gateway with bash, because small root directories have
// no HTTP client.
func PostToGateway(m *machine.Machine, path, body string) (string, error) {
	const script = `exec 3<>"/dev/tcp/$1/2379"
printf 'POST %s HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s' "$2" "${#3}" "$3" >&3
cat <&3`
	return m.Try("bash", "-ec", script, "bash", m.Addr, path, body)
}

// WantNoEtcd checks that no etcd is running. It also searches the journal, because etcd could have started
// and exited.
func (f *Fleet) WantNoEtcd(m *machine.Machine) {
	f.Helper()
	m.Shell("! ls -l /proc/[0-9]*/exe 2>/dev/null | grep /usr/bin/etcd && ! journalctl -q --no-pager _COMM=etcd | grep .")
}

// RetryScript repeats a script until it succeeds.
func RetryScript(m *machine.Machine, script string) {
	m.WaitFor(script, "etcd.service", func() error {
		_, err := m.Try("sh", "-ec", script)
		return err
	})
}

// WantCommand runs a shell command, and checks its exit status and that its output contains says. Unlike
// Shell, it lets the test continue after a wrong status.
func (f *Fleet) WantCommand(m *machine.Machine, line, code, says string) {
	f.Helper()
	out := m.Shell(line + " 2>&1 && echo exit 0 || echo exit $?")
	f.Logf("# %s\n%s", line, out)
	if !strings.HasSuffix(out, "exit "+code+"\n") || !strings.Contains(out, says) {
		f.Errorf("%s: want exit code %s and %q\n%s", line, code, says, out)
	}
}

// Shell runs a shell command as root in /root, and returns its output. The command must exit with this
// status, and print each of the parts.
func (f *Fleet) Shell(m *machine.Machine, line, code string, parts ...string) string {
	f.Helper()
	out := m.Run("bash", "-c", "unset TMPDIR; cd /root; { "+line+"\n} 2>&1; echo exit $?")
	f.Logf("%s# %s\n%s", m.Name, line, out)
	out, ended := strings.CutSuffix(strings.TrimSpace(out), "exit "+code)
	if !ended {
		f.Fatalf("want exit code %s, but the output ends with %q", code, out[max(0, len(out)-300):])
	}
	for _, part := range parts {
		f.WantContains(out, part)
	}
	return out
}

// InterruptedAt returns a shell command that runs command, and sends it SIGINT once it has printed text.
func InterruptedAt(text, command string) string {
	return ": >/tmp/out; " + command + " >/tmp/out 2>&1 & while kill -0 $! && ! grep -q '" + text + "' /tmp/out; do sleep 0.2; done; " +
		"kill -INT $!; wait $!; code=$?; cat /tmp/out; (exit $code)"
}

// ShellWithoutChange is like Shell, and also checks that the command changes neither elastic-etcd's files,
// nor the list of etcd's data, nor the state of etcd.service.
func (f *Fleet) ShellWithoutChange(m *machine.Machine, line, code string, parts ...string) {
	f.Helper()
	const look = `find /etc/elastic-etcd /var/lib/elastic-etcd /run/elastic-etcd-* -type f ! -path '*/history/*' -printf '%p %m %T@\n' 2>/dev/null | sort
		ls /var/lib/etcd/* 2>&1 || true; systemctl show -p InvocationID,UnitFileState etcd.service`
	before := m.Shell(look)
	f.Shell(m, line, code, parts...)
	if after := m.Shell(look); after != before {
		f.Errorf("the host was\n%s\nand is\n%s", before, after)
	}
}

// RunLocal runs a program on the machine that runs the tests. It must succeed.
func (f *Fleet) RunLocal(name string, args ...string) {
	f.Helper()
	if out, err := slots.CombinedOutput(f.T, exec.Command(name, args...)); err != nil {
		f.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
}
