// Command demo shows the main use case with real etcd servers on loopback addresses: a
// cluster of three with mutual TLS and auth from one secret, a client, deleted keys that
// come back, the loss of a member, and a new host that replaces it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// version is the etcd version of the demo. "make demo" builds it.
const version = etcds.Linked

func main() {
	verbose := flag.Bool("v", false, "show each command, its output and its log")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := cluster.Script(ctx, os.Stderr, func(t cluster.T) { newStage(t, *verbose).play() })
	stop()
	switch {
	case errors.Is(err, context.Canceled):
		fmt.Println("\ninterrupted: all processes are stopped and all files are deleted")
		os.Exit(130)
	case err != nil:
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}
