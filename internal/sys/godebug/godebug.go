// Package godebug lets the program run with a GODEBUG variable that was meant for etcd.
//
// elastic-etcd runs in etcd's unit, and so inherits its environment. An etcd that was compiled with an older Go may need
// a setting such as GODEBUG=tlsrsakex=1 there. Go has since removed that setting, and its runtime exits with status 2
// if it finds one, before any Go code runs. The decision would then fail, and keep a sound etcd down.
//
// So the Makefile and packaging/common.sh link our programs with their own entry point, which is written in assembly
// because the runtime is not yet set up. It overwrites the first letter of each removed setting, and the runtime ignores
// a name that it does not know. All other settings, such as fips140=on, keep their effect.
package godebug

import (
	"os"
	"strings"
)

// removed has the first nameLength bytes of each setting that Go has removed, which the entry point compares as one
// 64-bit word. TestRemovedSettings fails if a release of Go removes another one.
var removed = "asynctim" + "gotypesa" + "tls10ser" + "tls3des=" + "tlskyber" + "tlsrsake" + "tlsunsaf" + "x509keyp" + "x509sha1"

const (
	nameLength = 8
	mask       = '_' // replaces the first letter
)

// Restore undoes the change of the entry point, so that child processes get the variable as the operator has set it.
func Restore() {
	given := os.Getenv("GODEBUG")
	restored := given
	for i := 0; i < len(removed); i += nameLength {
		name := removed[i : i+nameLength]
		restored = strings.ReplaceAll(restored, string(mask)+name[1:], name)
	}
	if restored != given {
		_ = os.Setenv("GODEBUG", restored) // it fails only for a null byte, which no variable can contain
	}
}
