package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// Command is one run of the elastic-etcd binary.
type Command struct {
	Args    []string
	Env     []string // added to the inherited environment, which has no (ELASTIC_)ETCD_* variables
	Dir     string   // "" means the directory of the Lab
	Timeout time.Duration
	Wrapper []string // a command that runs elastic-etcd, such as strace with its options
	Binary  string   // "" means the binary of the Lab
}

// Result is the result of a run of elastic-etcd.
type Result struct {
	Stdout string
	Stderr string
	Code   int // -1 after a signal
	Took   time.Duration
}

// Elastic runs elastic-etcd and waits for it.
func (l *Lab) Elastic(args ...string) Result {
	l.t.Helper()
	return l.ElasticRun(Command{Args: args})
}

// ElasticRun runs elastic-etcd and waits for it.
func (l *Lab) ElasticRun(c Command) Result {
	l.t.Helper()
	return l.ElasticStart(c).Wait()
}

// Elastic runs elastic-etcd with the host's identity, and waits for it.
func (h *Host) Elastic(args ...string) Result {
	h.lab.t.Helper()
	return h.ElasticStart(args...).Wait()
}

// ElasticStart starts elastic-etcd with the host's identity.
func (h *Host) ElasticStart(args ...string) *Running {
	h.lab.t.Helper()
	return h.ElasticBare(append(h.IdentityFlags(), args...)...)
}

// ElasticBare starts elastic-etcd on the host with exactly these arguments.
func (h *Host) ElasticBare(args ...string) *Running {
	h.lab.t.Helper()
	c := Command{Args: args, Dir: h.dir, Env: append(h.lab.proxyEnv(), h.clockEnv()...)}
	c.Env = append(c.Env, h.lab.noProxyEnv(args)...)
	if h.Clock != 0 || h.Unitless {
		c.Binary = h.lab.binaryWithClock()
	}
	return h.lab.ElasticStart(c)
}

// Running is a started elastic-etcd.
type Running struct {
	*Process
	lab     *Lab
	args    []string
	stdout  string // file name
	started time.Time
	timeout time.Duration
}

// ElasticStart starts elastic-etcd.
func (l *Lab) ElasticStart(c Command) *Running {
	l.t.Helper()
	if c.Binary == "" {
		c.Binary = l.Binary()
	}

	args := slices.Concat(c.Wrapper, []string{c.Binary}, c.Args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = c.Dir
	if cmd.Dir == "" {
		cmd.Dir = l.dir
	}

	cmd.Env = append(environment(slices.Concat(frugal(), l.Env, c.Env)), "ELASTIC_ETCD_HISTORY_DIR="+filepath.Join(cmd.Dir, "history"))
	log := l.nextRun("elastic-etcd")
	r := &Running{lab: l, args: c.Args, stdout: log + ".stdout", timeout: c.Timeout, started: time.Now()}
	if r.timeout == 0 {
		r.timeout = 2 * patience
	}

	// A file, not a pipe: a grandchild could keep a pipe open.
	stdout, err := os.Create(r.stdout)
	if err != nil {
		l.t.Fatalf("start elastic-etcd: %v", err)
	}
	defer stdout.Close()

	cmd.Stdout = stdout
	if r.Process, err = l.startProcess("elastic-etcd", log, cmd); err != nil {
		l.t.Fatalf("%v", err)
	}

	return r
}

// Wait waits until the command exits. The test fails if the command exceeds its timeout.
func (r *Running) Wait() Result {
	r.lab.t.Helper()
	code, err := r.TryWait(r.timeout)
	if err != nil {
		r.lab.t.Fatalf("elastic-etcd %q: %v", r.args, err)
	}
	return Result{Stdout: r.read(r.stdout), Stderr: r.read(r.log), Code: code, Took: r.ended.Sub(r.started)}
}

func (r *Running) read(file string) string {
	r.lab.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		r.lab.t.Fatalf("read what elastic-etcd wrote: %v", err)
	}
	return string(text)
}

// String formats the result for failure messages.
func (r Result) String() string {
	return fmt.Sprintf("exit code %d after %v\nstdout: %s\nstderr: %s",
		r.Code, r.Took.Round(time.Millisecond), r.Stdout, r.Stderr)
}
