// Command elastic-etcd adds this host to an etcd cluster, or founds one, and configures
// etcd for it. See README.md.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/sttts/elastic-etcd/cli"
)

func main() {
	// A crash of the Go runtime must end by a signal. For systemd, its exit code 2 would be a
	// final answer. The memory may have passwords, so there is no core file.
	debug.SetTraceback("crash")
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{})
	os.Exit(cli.Main(untilSignal()))
}

// untilSignal returns a context that SIGINT, SIGTERM and SIGHUP cancel, so that the command can release
// its locks. A second SIGINT or SIGTERM kills the process. SIGHUP never does, because one lost
// connection sends it several times: by the kernel, by the shell, and by logind after its SIGTERM.
func untilSignal() context.Context {
	signal.Ignore(syscall.SIGPIPE) // a restart of the journal must not end a wait
	stopped, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(stopped, stop)
	if signal.Ignored(syscall.SIGHUP) { // by nohup
		return stopped
	}
	ctx, _ := signal.NotifyContext(stopped, syscall.SIGHUP) // the handler stays until the process exits
	return ctx
}
