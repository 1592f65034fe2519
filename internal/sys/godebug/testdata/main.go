// This program prints whether FIPS mode is on, and the variables that a child process would get.
package main

import (
	"crypto/fips140"
	"fmt"
	"os"

	"github.com/sttts/elastic-etcd/internal/sys/godebug"
)

func main() {
	godebug.Restore()
	fmt.Print(fips140.Enabled(), os.Environ())
}
