package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/exitlog"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// request is the task of a transient unit: a probe if it has one, and otherwise the plan of a trial.
type request struct {
	plan
	Probe *probe
}

// Supervise runs the request that it reads from caller, and writes the outcome back. It gives up when caller is closed.
func Supervise(ctx context.Context, caller io.ReadWriter) error {
	return supervise(ctx, caller, runIsolated)
}

func supervise(ctx context.Context, caller io.ReadWriter, run func(context.Context, plan) (string, error)) error {
	var r request
	if err := json.NewDecoder(caller).Decode(&r); err != nil {
		return fmt.Errorf("read the plan of the trial start: %w", err)
	}

	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, caller)
		cancel()
	}()

	var o outcome
	var err error
	if r.Probe != nil {
		o.Exit, err = r.Probe.run()
	} else {
		o.Exit, err = run(ctx, r.plan)
	}

	if err != nil {
		o.Error = err.Error()
	}

	_ = json.NewEncoder(caller).Encode(o) // fails only if the caller is gone
	return nil
}

// notifySocket is an abstract address, and so belongs to the private network.
const notifySocket = "@trial"

// runIsolated returns why etcd has exited, or "" if it has served.
func runIsolated(ctx context.Context, p plan) (reason string, err error) {
	if shared := sharedNamespaces("/proc"); shared != 0 {
		return runUnshared(ctx, p, shared)
	}

	if err := isolate(p); err != nil {
		return "", err
	}

	if err := p.writeFiles(workDir, os.Getenv("CREDENTIALS_DIRECTORY")); err != nil {
		return "", err
	}

	notifications, err := net.ListenPacket("unixgram", notifySocket)
	if err != nil {
		return "", err
	}
	defer notifications.Close()

	return p.runEtcd(ctx, workDir, notifications, p.credentials())
}

// runUnshared passes the plan on to a second supervisor, in new namespaces. systemd starts a unit without them if it may
// not create any, or if a drop-in for all services says so, as in the images of LXC and Incus.
func runUnshared(ctx context.Context, p plan, namespaces uintptr) (reason string, err error) {
	if p.IsUnshared {
		return "", errors.New("its namespaces cannot be told from those of the host")
	}

	p.IsUnshared = true

	conn, err := connectTo(func(program string, stdin *os.File) error {
		second := exec.Command(program, Command) // systemd ends it along with this process
		second.Stdin = stdin
		second.Stderr = os.Stderr
		second.SysProcAttr = inNew(namespaces)
		return second.Start()
	})
	if err != nil {
		return "", fmt.Errorf("namespaces cannot be created on this host: %w", err)
	}

	o, err := exchange(ctx, conn, request{plan: p})
	switch {
	case ctx.Err() != nil:
		return "", errTimeout
	case o.Error != "":
		return "", errors.New(o.Error)
	}

	return o.Exit, err
}

var errTimeout = fmt.Errorf("etcd has neither served nor exited within %s", serveTimeout)

// runEtcd runs etcd until it serves or exits, with its logs in dir.
func (p plan) runEtcd(ctx context.Context, dir string, notifications net.PacketConn, as *syscall.SysProcAttr) (reason string, err error) {
	output, err := os.Create(filepath.Join(dir, logName+"z")) // after the log files in the order of names, because it has the last lines
	if err != nil {
		return "", err
	}
	defer output.Close()

	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	etcd := exec.CommandContext(running, p.Program, p.Args...)
	etcd.Env = append(p.Env, "NOTIFY_SOCKET="+notifications.LocalAddr().String())
	etcd.Dir = p.Dir
	etcd.Stdout = output
	etcd.Stderr = output
	etcd.SysProcAttr = as
	if err := etcd.Start(); err != nil {
		return "", err
	}

	served := errors.New("served")
	go func() {
		if p.awaitService(running, notifications) {
			stop(served)
		}
	}()

	_ = etcd.Wait() // ProcessState has the result

	switch {
	case etcd.ProcessState.Exited():
		return exitReason(dir, etcd.ProcessState), nil
	case errors.Is(context.Cause(running), served):
		return "", nil
	case ctx.Err() != nil:
		return "", errTimeout
	}

	return "", fmt.Errorf("etcd was ended by a %s", etcd.ProcessState)
}

// writeFiles gives etcd its files in dir. They include copies of the credentials, which systemd has provided to root.
func (p plan) writeFiles(dir, credentialsDir string) error {
	files := map[string][]byte{filepath.Join(dir, configName): p.File}
	for name, content := range p.Certificates {
		files[filepath.Join(dir, name)] = content
	}

	credentials, _ := os.ReadDir(credentialsDir) // most units have none
	for _, c := range credentials {
		content, err := boundedfile.Read(filepath.Join(credentialsDir, c.Name()))
		if err != nil {
			return err
		}
		files[filepath.Join(dir, credentialPrefix+c.Name())] = content
	}

	for path, content := range files {
		if err := errors.Join(os.WriteFile(path, content, 0o600), os.Chown(path, p.User.UID, p.User.GID)); err != nil {
			return err
		}
	}

	return os.Chown(dir, p.User.UID, p.User.GID)
}

// awaitService reports whether etcd has become ready, and handles the connections of clients. etcd sets up its servers
// for clients only after it has reported that it is ready, and may still exit then. Its exit closes a connection too, so
// only a second one proves that it serves.
func (p plan) awaitService(ctx context.Context, notifications net.PacketConn) bool {
	if _, _, err := notifications.ReadFrom(make([]byte, 64)); err != nil {
		return false
	}
	for _, address := range p.Clients {
		for range 2 {
			if !isHandled(address) || !sleep.For(ctx, 10*time.Millisecond) {
				return false
			}
		}
	}
	return true
}

// isHandled sends a request, and waits until the server answers or closes the connection, as it does if it expects TLS.
func isHandled(address string) bool {
	network := "tcp"
	if filepath.IsAbs(address) {
		network = "unix"
	}
	conn, err := net.Dial(network, address)
	if err != nil {
		return false
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "GET /version HTTP/1.0\r\nHost: localhost\r\n\r\n")
	_, _ = conn.Read(make([]byte, 1))
	return true
}

func exitReason(dir string, state *os.ProcessState) string {
	var log []byte
	paths, _ := filepath.Glob(filepath.Join(dir, logName+"*")) // the pattern is well-formed
	for _, path := range paths {
		text, _ := boundedfile.Read(path) // the exit status remains as a reason
		log = append(log, text...)
	}
	return cmp.Or(exitlog.Reason(strings.Split(strings.TrimSpace(string(log)), "\n")), state.String())
}
