// Command elastic-etcd sets up, operates and recovers etcd clusters. Before each start of etcd, it
// decides whether this host bootstraps a cluster, joins one or resumes as a member, and configures
// etcd accordingly. Package cli implements the commands. See README.md.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/cli"
	"github.com/sttts/elastic-etcd/internal/sys/godebug"
)

func main() {
	// Make a crash of the Go runtime raise a signal. By default it exits with status 2, which our
	// units treat as a final refusal that systemd does not retry. Core dumps are disabled, because the
	// memory may contain passwords.
	debug.SetTraceback("crash")
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{})

	godebug.Restore()
	delayFirstCollection()
	os.Exit(cli.Main(untilSignal()))
}

// delayFirstCollection lets the heap grow to 12 MB instead of 4 MB before the first garbage collection. The libraries
// allocate over 2 MB before main runs, so a start of etcd would otherwise spend a fifth of its processor time on
// collections. Later ones follow the usual pace, which keeps large snapshots and the services small.
func delayFirstCollection() {
	if os.Getenv("GOGC") != "" {
		return
	}

	usual := debug.SetGCPercent(300)
	garbage := new([64]byte) // too large to share its allocation with a live object
	runtime.AddCleanup(garbage, func(percent int) { debug.SetGCPercent(percent) }, usual)
}

// untilSignal returns a context that SIGINT, SIGTERM and SIGHUP cancel, so that the command can
// release its locks. A second SIGINT or SIGTERM kills the process. A second SIGHUP does not, because a
// single lost connection causes several of them: from the kernel, from the shell, and from logind
// after its SIGTERM.
func untilSignal() context.Context {
	signal.Ignore(syscall.SIGPIPE) // a restart of journald must not kill a waiting command
	stopped, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(stopped, stop)
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return stopped
	}
	ctx, _ := signal.NotifyContext(stopped, syscall.SIGHUP) // the handler stays until the process exits
	return ctx
}
