// Package specifier expands the specifiers in the files of a unit, where systemd cannot be asked for the result.
package specifier

import (
	"fmt"
	"os"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// Expand expands the specifiers in a word of the named unit. It fails for one that it does not know.
func Expand(word, name string) (expanded string, err error) {
	expanded = pattern().ReplaceAllStringFunc(word, func(found string) string {
		value, is := values(name)[found]
		if !is {
			err = fmt.Errorf("it contains the specifier %s", found)
		}
		return value
	})
	return expanded, err
}

var pattern = lazyregexp.New(`%[%a-zA-Z]`)

// values returns the values of the specifiers from systemd.unit(5) that are commonly used in the names and
// paths of etcd.
func values(name string) map[string]string {
	bare := strings.TrimSuffix(name, ".service")
	prefix, instance, _ := strings.Cut(bare, "@")
	known := map[string]string{
		"%%": "%", "%n": name, "%N": bare, "%p": prefix, "%i": instance, "%I": unit.UnitNameUnescape(instance),
		"%S": "/var/lib", "%E": "/etc", "%t": "/run", "%L": "/var/log", "%C": "/var/cache", "%d": "/run/credentials/" + name,
	}
	if host, err := os.Hostname(); err == nil {
		known["%H"] = host
		known["%l"], _, _ = strings.Cut(host, ".")
	}

	if id, err := boundedfile.Line(sysroot.Path("/etc/machine-id")); err == nil {
		known["%m"] = id
	}

	return known
}
