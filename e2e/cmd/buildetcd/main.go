// Buildetcd builds the etcd servers for the tests and the demo. Without arguments it
// builds all that are missing, and etcdutl. Arguments are versions, such as 3.6, 3.6.18 or linked.
// With -overlay=DIR it only writes the overlay of the servers there, and prints its path.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	overlay := flag.String("overlay", "", "`directory` for the overlay")
	etcdutl := flag.Bool("etcdutl", false, "also build etcdutl")
	flag.Parse()
	if err := build(ctx, flag.Args(), *etcdutl, *overlay); err != nil {
		fmt.Fprintln(os.Stderr, "buildetcd:", err)
		os.Exit(1)
	}
}

func build(ctx context.Context, versions []string, etcdutl bool, overlay string) error {
	if overlay != "" {
		file, err := etcds.ClockOverlay(ctx, overlay, overlay, os.Stderr)
		fmt.Println(file)
		return err
	}

	if len(versions) == 0 {
		versions = slices.Concat(etcds.Versions(), etcds.WithDefects())
		etcdutl = true
	}

	if err := etcds.Build(ctx, versions, os.Stderr); err != nil || !etcdutl {
		return err
	}

	return etcds.BuildEtcdutl(ctx, versions, os.Stderr)
}
