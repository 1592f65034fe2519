package cli

import (
	"bytes"
	"context"
	"flag"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/testenv/isolated"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// elastic runs one command line as main does. On a busy machine, -timeout may expire before the first
// observation is complete. In that case it runs the command again with a longer timeout.
func elastic(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	code, stdout, stderr = elasticOnce(t, env, args...)
	short := slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(strings.TrimLeft(a, "-"), "timeout=") })
	for _, longer := range []string{"-timeout=1s", "-timeout=5s"} {
		if short < 0 || !strings.Contains(stderr, "before the first observation was complete") {
			break
		}
		code, stdout, stderr = elasticOnce(t, env, slices.Replace(slices.Clone(args), short, short+1, longer)...)
	}
	return code, stdout, stderr
}

func elasticOnce(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, log bytes.Buffer
	env = append(slices.Clone(env), "ELASTIC_ETCD_HISTORY_DIR=no") // the first value of a variable takes precedence
	code = runIsolated(t.Context(), t, append([]string{"elastic-etcd"}, args...), env, &out, &log)
	return code, out.String(), log.String()
}

// runIsolated is Run on a host without files. Its default client port is closed, because an etcd of this
// machine may listen at 2379.
func runIsolated(ctx context.Context, t *testing.T, args, env []string, stdout, stderr io.Writer) int {
	env = append(slices.Clone(env), closedClientPort)
	return newApp(input{args: args, env: env, hostRoot: t.TempDir()}, stdout, stderr).run(ctx)
}

const closedClientPort = "ELASTIC_ETCD_CLIENT_PORT=1"

// deadDiscovery returns a discovery URL that refuses connections. At 127.0.0.1, the server of
// another test could get its port.
func deadDiscovery(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.9.9.2:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return "http://" + l.Addr().String() + "/0123456789abcdef0123456789abcdef"
}

// TestWrongUsage: wrong usage prints one line, with the mistake and the remedy.
func TestWrongUsage(t *testing.T) {
	for _, c := range []struct {
		args string
		says string
	}{
		{"-bogus", "no flag --bogus"},
		{"bogus", `"bogus" is not a command`},
		{"plan bogus -name=a", `plan takes no argument, but got "bogus"`},
		{"stauts", "did you mean status?"},
		{"config set", "at least one NAME=VALUE"},
		{"config set quota-backend-bytes = 8GB", "without spaces"},
		{"config set log-level=warn ETCD_LOG_LEVEL=error", "given twice"},
		{"config set snapshot-recipient=age1typo", "ELASTIC_ETCD_SNAPSHOT_RECIPIENT cannot be"},
		{"config set snapshot-recipient=AGE-SECRET-KEY-1ABC", "contains a secret or a private key"},
		{"config unset log-level=warn", "without a value"},
		{"help stauts", `"stauts" is not a command of elastic-etcd: did you mean status?`},
		{"metrics -o json", "there is no flag -o (see"},
		{"discovery serv", "did you mean serve?"},
		{"status -endpoint=http://127.0.0.1:1", "did you mean --endpoints?"},
		{"discovery bogus", "serve, new"},
		{"discovery", "serve, new"},
		{"plan -name=a --pre-vote=true", "--pre-vote=true is not yes or no"},
		{"setup --daily-snapshot=off", "--daily-snapshot=off is not yes or no"},
		{"setup --unit-only --daily-snapshot=yes", "--daily-snapshot would have no effect"},
		{"plan -name=a --auth=off", "--auth=off is not yes or no: write no"},
		{"client add --prefix=/a/ --out=x", "takes one NAME"},
		{"client add app --out=x", "no --prefix"},
		{"client add app --metrics-only --prefix=/a/ --out=x", "creates no login"},
		{"client add root --metrics-only --out=x", "certificates of the hosts"},
		{"client add app --prefix=/a/", "no --out"},
		{"client add app --prefix=/a/ --out=x --installed-in=x", "must be an absolute path"},
		{"plan -name=a --address=127.0.0.1 --cert-names=lb:2379", "neither a DNS name nor an IP address"},
		{"client remove root", "is reserved"},
		{"client env", "needs the cluster's secret"},
		{"endpoints -o xml", "text, env or json"},
		{"endpoints -o env --variable=A-B", "not the name of a variable"},
		{"endpoints --variable=A", "--variable needs -o=env"},
		{"endpoints --run=true", "--run needs --write"},
		{"endpoints --write=", "does not name a file"},
		{"endpoints --accept=yes", "not a cluster ID"},
		{"version now", `"now"`},
		{"promote --unit=etcd.service --no-block -name=a -user=root:secret", "every user can read"},
		{"promote --unit=etcd.service --no-block -name=a -discovery-password secret", "every user can read"},
		{"-o xml -name=a", "env, dropin, flags, json"},
		{"plan -o xml -name=a", "text or json"},
		{"", "-name"},
		{"-name", "missing after -name"},
		{"-name=a,b", "comma"},
		{"-name=a=b", "equals sign"},
		{"-name=" + strings.Repeat("a", 300), "255"},
		{"-name=a -client-port=x", "whole number"},
		{"plan -name=a --dead-after=1d", `--dead-after is "1d", which is not valid: write 24h (`},
		{"-name=a -client-port=0", "1 to 65535"},
		{"-name=a -cluster-size=-2", "-cluster-size=-2"},
		{"-name=a -join-strategy=bold", "prepare, add, replace, prune"},
		{"-name=a -timeout=soon", "duration"},
		{"-name=a -timeout=10s", "longer than --dead-after"},
		{"-name=a -dead-after=0s", "-dead-after"},
		{"plan --version", "no flag --version"},
		{"evict", "elastic-etcd evict NAME"},
		{"upgrade-check --to=3.6", "--to: version \"3.6\": want major.minor.patch"},
		{"evict n1 n2", "name or ID of one member"},
		{"evict --dead n1", "--dead to remove all dead members"},
		{"completion", "bash, zsh, fish or pwsh"},
		{"completion ../app.go", "bash, zsh, fish or pwsh"},
		{"-name=a -requires=maybe", "yes or no"},
		{"-name=a -stale-data=burn", "archive or refuse"},
		{"-name=a -initial-advertise-peer-urls=", "no peer URL"},
		{"-name=a -initial-advertise-peer-urls=10.0.0.1:2380", "peer URL"},
		{"-name=a -initial-advertise-peer-urls=http://10.0.0.1", "scheme://host:port"},
		{"-name=a -initial-advertise-peer-urls=http://10.0.0.1:2380/x", "nothing after the port"},
		{"-name=a -initial-advertise-peer-urls=http://u:secret@10.0.0.1:2380", `"xxxxx@10.0.0.1:2380"`},
		{"-name=a -endpoints=http://u:secret@10.0.0.1:2379", `"xxxxx@10.0.0.1:2379"`},
		{"-name=a -initial-advertise-peer-urls=ftp://10.0.0.1:2380", "http or https"},
		{"-name=a -initial-advertise-peer-urls=http://10.0.0.1:1,http://10.0.0.1:1", "twice"},
		{"-name=a -etcd-version=new", "-etcd-version"},
		{"-name=a -etcd-binary=/nonexistent/etcd", "/nonexistent/etcd"},
		{"-name=a -discovery=ftp://x/y", "-discovery"},
		{"-name=a -endpoints=http://", "http://"},
		{"-name=a -initial-cluster=a=http://h:1 -initial-cluster-token=", "--initial-cluster-token: the token is 0 bytes long"},
		{"promote --no-block -name=a", "pass --unit=UNIT"},
		{"-name=a -discovery=http://127.0.0.1:1/x -cacert=/nonexistent/ca", "/nonexistent/ca"},
		{"-name=a -log_dir=/nonexistent/dir", "/nonexistent/dir"},
		{"-name=* -o=flags", "shell"},
		{"plan --observation=/nonexistent/file", "/nonexistent/file"},
		{"explain -o xml", "text, json or html"},
		{"explain --since=soon", "2h"},
		{"explain /nonexistent/file", "/nonexistent/file"},
		{"explain testdata/removal.txt", "not the JSON output"},
		{"discovery new --server=nonsense", "nonsense"},
		{"discovery new --server=u:secret@h", "=xxxxx@h is not"},
		{"-name=a -initial-cluster=n1http://u:secret@h:1", `"xxxxx@h:1"`},
	} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(c.args)...)
		if code != exit.CodeUsage || stdout != "" || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, c.says) {
			t.Errorf("elastic-etcd %s:\nexit code %d, stdout %q, stderr %q; want 2 and one line with %q", c.args, code, stdout, stderr, c.says)
		}
	}
}

func TestWrongVariable(t *testing.T) {
	code, stdout, stderr := elastic(t, []string{"ELASTIC_ETCD_CLUSTER_SIZE=many"}, "-name=a")
	if code != exit.CodeUsage || stdout != "" || !strings.Contains(stderr, "ELASTIC_ETCD_CLUSTER_SIZE") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

// TestCommandLineOf2016: the command lines of the README of 2016 still work, with one
// dash or two.
func TestCommandLineOf2016(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	for _, dash := range []string{"-", "--"} {
		line := "-v=6 -logtostderr -o flags -discovery=" + deadDiscovery(t) + " -name=master2 -client-port=2 -initial-advertise-peer-urls=http://127.9.9.4:1" +
			" -alsologtostderr=false -log_backtrace_at=:0 -stderrthreshold=2 -vmodule= -join-strategy=dumb -cluster-size=-1 -data-dir=" + t.TempDir() + " -timeout=300ms -dead-after=200ms"
		args := strings.Fields(strings.ReplaceAll(line, " -", " "+dash))
		cases.Go(func() {
			code, stdout, stderr := elastic(t, nil, args...)
			if code != 75 || stdout != "" || !strings.Contains(stderr, "reason=discovery-unreachable") {
				t.Errorf("with %s: exit code %d, %q, %q", dash, code, stdout, stderr)
			}
		})
	}

	cases.Wait()
}

// TestVariables: Run reads the variables that are passed to it, and ignores those of the process.
func TestVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("ELASTIC_ETCD_NAME", "n8")
	t.Setenv("ELASTIC_ETCD_LEARNER", "of the process")
	t.Setenv(environ.Password, "of the process")
	var env []string
	for name, value := range map[string]string{
		"JOIN_STRATEGY": "prune", "CLIENT_PORT": "2", "CLUSTER_SIZE": "5", "DATA_DIR": "data", "NAME": "n7",
		"INITIAL_ADVERTISE_PEER_URLS": "http://127.9.9.7:1", "DISCOVERY": deadDiscovery(t), "TIMEOUT": "300ms", "DEAD_AFTER": "200ms",
	} {
		env = append(env, "ELASTIC_ETCD_"+name+"="+value)
	}

	code, stdout, stderr := elastic(t, env, "plan", "-o=json")
	if code != 75 {
		t.Errorf("exit code %d, %s", code, stderr)
	}

	for _, want := range []string{`"prune"`, `"size": 5`, `"data"`, `"n7"`, `"http://127.9.9.7:1"`} {
		if !strings.Contains(stdout, want) {
			t.Errorf("the policy lacks %s: %s", want, stdout)
		}
	}
}

func TestNotConfigured(t *testing.T) {
	t.Chdir(t.TempDir())
	code, stdout, stderr := elastic(t, nil, "-name=a")
	if code != 6 || stdout != "" || !strings.Contains(stderr, "what to do: run elastic-etcd setup ") || !strings.Contains(stderr, "--discovery=URL") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

// TestInterrupted: an interrupted wait says so, and exits with status 75.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	var out, log bytes.Buffer
	code := runIsolated(ctx, t, []string{"elastic-etcd", "-name=a", "-data-dir=" + t.TempDir(), "-discovery=" + deadDiscovery(t), "-history-dir=no"}, nil, &out, &log)
	if code != 75 || out.Len() != 0 || !strings.Contains(log.String(), "interrupted") {
		t.Errorf("exit code %d, %q, %q", code, out.String(), log.String())
	}
}

// TestConflictingEnvironment checks that a variable that would override the output is refused before the first
// observation.
func TestConflictingEnvironment(t *testing.T) {
	code, stdout, stderr := elastic(t, []string{"ETCD_DISCOVERY=http://x"}, "-name=a", "-discovery=http://127.0.0.1:1/x")
	if code != 78 || stdout != "" || !strings.Contains(stderr, "unset ETCD_DISCOVERY") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

func TestShortHelpFitsATerminal(t *testing.T) {
	var check func(path []string, c *cli.Command)
	check = func(path []string, c *cli.Command) {
		_, page, _ := elastic(t, nil, append(slices.Clone(path), "-h")...)
		var rows int
		for line := range strings.Lines(page) {
			rows += 1 + max(len(line)-2, 0)/help.ShortWidth
		}
		if rows > help.ShortLines || !strings.Contains(page, "EXAMPLES:\n") {
			t.Errorf("%q -h has %d rows, want at most %d, with an example:\n%s", path, rows, help.ShortLines, page)
		}

		for _, sub := range help.DocumentedCommands(c) {
			check(append(slices.Clone(path), sub.Name), sub)
		}
	}

	for _, c := range help.DocumentedCommands(blankApp().root()) {
		if c.Name != "options" {
			check([]string{c.Name}, c)
		}
	}
}

func TestMainHelpBeginsWithTheCommands(t *testing.T) {
	for _, flag := range []string{"-h", "--help"} {
		_, page, _ := elastic(t, nil, flag)
		if _, rest, _ := strings.Cut(page, "\n"); !strings.HasPrefix(rest, "\nSET UP:\n   setup ") {
			t.Errorf("%s prints\n%s\nwant the commands after its first line", flag, page)
		}
	}
}

func TestHelp(t *testing.T) {
	for _, args := range []string{"--help", "plan -h", "help", "plan --help", "discovery serve --help", "help plan", "help options", "options"} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(args)...)
		if code != 0 || !strings.Contains(stdout, "USAGE:") || stderr != "" {
			t.Errorf("%s: exit code %d, %q, %q", args, code, stdout, stderr)
		}
	}

	_, stdout, _ := elastic(t, nil, "--help")
	for _, want := range []string{"75 try again", "/usr/share/doc/elastic-etcd/docs", "man elastic-etcd", "elastic-etcd help options",
		"\nSET UP:\n   setup ", "\nOPERATE:\n   status ", "\nBACK UP AND RECOVER:\n   snapshot ", "\nADVANCED AND INTERNAL COMMANDS:\n   discovery, "} {
		if !strings.Contains(stdout, want) {
			t.Errorf("--help does not show %s", want)
		}
	}

	_, topic, _ := elastic(t, nil, "help", "options")
	for _, f := range blankApp().root().Flags {
		name := f.Names()[0]
		shows := regexp.MustCompile(`(?m)^   --?` + name + `\s`).MatchString
		if shows(topic) != f.(cli.VisibleFlag).IsVisible() || shows(stdout) {
			t.Errorf("-%s: in --help %t, in help options %t", name, shows(stdout), shows(topic))
		}
	}
}

func TestSetupHelpDescribesMainFlags(t *testing.T) {
	_, page, _ := elastic(t, nil, "setup", "--help")
	for _, name := range []string{"secret-file", "hosts", "address", "new", "name", "etcd-version"} {
		if !describes(page, "--"+name) {
			t.Errorf("setup --help does not describe --%s", name)
		}
	}
}

// describes reports whether a help page has an entry for a flag.
func describes(page, flag string) bool {
	return regexp.MustCompile(`(?m)^   ` + flag + `\s`).MatchString(page)
}

// TestHelpPages: each page has an example, describes the flags that its examples use, and has lines
// that fit.
func TestHelpPages(t *testing.T) {
	root := blankApp().root()
	checkHelp(t, root.Name, root)
	for _, c := range help.DocumentedCommands(root) {
		checkHelp(t, c.Name, c)
		for _, sub := range c.Commands {
			checkHelp(t, c.Name+" "+sub.Name, sub)
		}
	}
}

func checkHelp(t *testing.T, name string, c *cli.Command) {
	t.Helper()
	page := c.Metadata["page"].(func() string)()
	if !strings.Contains(page, "\nEXAMPLE") {
		t.Errorf("%s --help has no example", name)
	}

	ownCall := regexp.MustCompile(`(?m)^   .*?elastic-etcd ` + strings.TrimPrefix(name, "elastic-etcd") + `([^&;)\n]*)`)
	for _, call := range ownCall.FindAllStringSubmatch(c.Description, -1) {
		if first, _, _ := strings.Cut(call[1], " "); c.Command(first) != nil { // its own page describes its flags
			continue
		}
		for word := range strings.FieldsSeq(call[1]) {
			flag, _, _ := strings.Cut(word, "=")
			if strings.HasPrefix(flag, "-") && !describes(page, flag) {
				t.Errorf("%s --help uses %s in an example, but does not describe it", name, flag)
			}
		}
	}

	if strings.Contains(page, " FORMAT ") {
		t.Errorf("%s --help hides the formats from the completion: write `text|json`", name)
	}

	for line := range strings.Lines(page) {
		if len(strings.TrimSuffix(line, "\n")) > help.Width {
			t.Errorf("%s --help has a line of %d characters: %s", name, len(line), line)
		}
	}
}

func TestLogDir(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := t.TempDir()
	code, _, stderr := elastic(t, nil, "-name=a", "-log_dir="+dir, "-stderrthreshold=FATAL")
	b, err := os.ReadFile(filepath.Join(dir, "elastic-etcd.log"))
	if code != 6 || err != nil || !strings.Contains(string(b), "not-configured") || stderr != "" {
		t.Errorf("exit code %d, file %q, %v, stderr %q", code, b, err, stderr)
	}
	if _, _, stderr := elastic(t, nil, "-name=a", "-log_dir="+dir, "-stderrthreshold=FATAL", "-alsologtostderr"); !strings.Contains(stderr, "not-configured") {
		t.Errorf("with -alsologtostderr: %q", stderr)
	}
}

// TestLinkedMember: the error names a member/ that links to another disk.
func TestLinkedMember(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	if err := os.Symlink(disk, filepath.Join(dir, "member")); err != nil {
		t.Fatal(err)
	}
	line := "-name=a -initial-cluster=a=http://127.9.9.9:1 -initial-cluster-state=new -initial-advertise-peer-urls=http://127.9.9.9:1" +
		" -client-port=2 -etcd-version=3.6.0 -timeout=9s -dead-after=200ms -data-dir=" + dir
	code, stdout, stderr := elastic(t, nil, strings.Fields(line)...)
	if code != 78 || stdout != "" || !strings.Contains(stderr, disk) || !strings.Contains(stderr, "whole data directory on that disk") || strings.Contains(stderr, "writable") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

// TestInterruptedAtOnce: a signal before the first observation is no failure.
func TestInterruptedAtOnce(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	var out, log bytes.Buffer
	if code := runIsolated(ctx, t, []string{"elastic-etcd", "promote", "--unit=etcd.service", "--history-dir=no"}, nil, &out, &log); code != 75 {
		t.Errorf("exit code %d: %s", code, log.String())
	}
}

// TestTimeoutWithoutVerdict: commands that declare no member dead accept a -timeout
// shorter than -dead-after.
func TestTimeoutWithoutVerdict(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	var cases sync.WaitGroup
	for line, want := range map[string]int{
		"discovery show -timeout=5s http://127.0.0.1:1/t":         75,
		"discovery gc -timeout=5s http://127.0.0.1:1/t":           75,
		"status -timeout=5s -endpoints=http://127.0.0.1:1":        75,
		"discovery show -timeout=0s http://127.0.0.1:1/t":         2,
		"plan -name=a -timeout=5s -endpoints=http://127.0.0.1:1":  2,
		"leave -name=a -timeout=5s -endpoints=http://127.0.0.1:1": 2,
	} {
		cases.Go(func() {
			if code, _, stderr := elastic(t, nil, strings.Fields(line)...); code != want {
				t.Errorf("%s: exit %d, want %d: %s", line, code, want, stderr)
			}
		})
	}

	cases.Wait()
}

// parsed returns the app after it has read a command line and its variables.
func parsed(t *testing.T, args ...string) *app {
	t.Helper()
	a := newApp(input{hostRoot: t.TempDir()}, io.Discard, io.Discard)
	root := a.root()
	idle(root)
	if err := root.Run(t.Context(), append([]string{"elastic-etcd"}, args...)); err != nil {
		t.Fatal(err)
	}
	return a
}

// TestMain lets the test binary act as three other programs: an etcd that prints the version from a
// file next to it, elastic-etcd itself, and an elastic-etcd that tries to exceed its sandbox.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "16") // most of these tests wait
	debug.SetGCPercent(800)             // saves a sixth of the time
	if filepath.Base(os.Args[0]) == "elastic-etcd" {
		os.Exit(Run(context.Background(), os.Args, os.Environ(), os.Stdout, os.Stderr))
	}

	if filepath.Base(os.Args[0]) == "confined" {
		os.Exit(Main(context.Background()))
	}

	if filepath.Base(os.Args[0]) == "intruder" {
		os.Exit(intrude())
	}

	os.Exit(isolated.Run(m))
}

// The page has the steps, so the error does not repeat them.
func TestStatusGivesItsStepsOnce(t *testing.T) {
	code, stdout, stderr := elastic(t, nil, "status", "--endpoints=http://127.9.9.2:1")
	hasSteps := strings.Contains(strings.ToLower(stdout), "start the members")
	if code != 75 || !hasSteps || !strings.Contains(stderr, "no member answers") || strings.Contains(stderr, format.HintLabel) {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}

func TestHintHasItsOwnLine(t *testing.T) {
	code, _, stderr := elastic(t, nil, "resize", "3")
	if code != exit.CodeUsage || strings.Contains(stderr, format.HintLabel) {
		t.Errorf("without a hint: exit code %d, %q", code, stderr)
	}
	code, _, stderr = elastic(t, nil, "status")
	message, hint, _ := strings.Cut(stderr, "\nelastic-etcd: what to do: ")
	if code != 6 || message == "" || hint == "" {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}

func TestOutputAndLogFlagsAreCheckedFirst(t *testing.T) {
	missing := "--log_dir=" + t.TempDir() + "/missing"
	for _, c := range help.DocumentedCommands(blankApp().root()) {
		if code, _, stderr := elastic(t, nil, c.Name, "-o=xml"); code != exit.CodeUsage {
			t.Errorf("%s -o=xml: exit code %d, %s", c.Name, code, stderr)
		}
	}

	for line, want := range map[string]int{"snapshot prune --yes " + t.TempDir(): exit.CodeUsage, "version": exit.CodeUsage} {
		if code, _, stderr := elastic(t, nil, append([]string{missing}, strings.Fields(line)...)...); code != want {
			t.Errorf("%s: exit code %d, want %d: %s", line, code, want, stderr)
		}
	}
}

func TestHelpAfterAnArgument(t *testing.T) {
	for _, command := range [][]string{{"restore"}, {"snapshot", "get"}} {
		page := want(t, 0, "", nil, append(command, "--help")...)
		if got := want(t, 0, "", nil, append(command, "/a", "--help")...); got != page {
			t.Errorf("%s: got\n%s\nwant\n%s", command, got, page)
		}
	}
}

func TestTooManyArguments(t *testing.T) {
	var out strings.Builder
	args := append([]string{"elastic-etcd", "plan"}, slices.Repeat([]string{"--name=n1"}, maxArguments)...)
	if code := Run(t.Context(), args, nil, &out, &out); code != 2 || !strings.Contains(out.String(), "limit") {
		t.Errorf("exit status %d: %s", code, &out)
	}
}
