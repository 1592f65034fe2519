// Buildclock builds an elastic-etcd whose clock the tests can shift, so that they need not compile it while clusters run.
//
//	buildclock FILE
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: buildclock FILE")
		os.Exit(2)
	}
	if err := cluster.BuildClockBinary(context.Background(), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "buildclock:", err)
		os.Exit(1)
	}
}
