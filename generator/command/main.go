// Command elastic-etcd-generator is the systemd generator that the distribution packages install. It does
// the same as "elastic-etcd generator". It is a separate binary because systemd runs it at each boot and
// each reload, and without the networking code it starts in a third of the time.
package main

import (
	"os"

	"github.com/sttts/elastic-etcd/generator"
	_ "github.com/sttts/elastic-etcd/internal/sys/godebug" // its entry point, because generators get DefaultEnvironment=
)

// binary is where the packages install elastic-etcd.
const binary = "/usr/bin/elastic-etcd"

func main() {
	if len(os.Args) != 2 && len(os.Args) != 4 {
		os.Stderr.WriteString("usage: elastic-etcd-generator NORMAL [EARLY LATE] (see systemd.generator(7))\n")
		os.Exit(2)
	}
	err := generator.Generate(generator.Host{Binary: binary, Environ: os.Environ()}, os.Args[1], os.Args[2:]...)
	if err != nil {
		generator.LogToKernel(err)
		os.Exit(1)
	}
}
