package etcdctl

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Variables returns the variables that stand for the flags.
func (a Access) Variables() map[string]string {
	all := map[string]string{}
	for _, f := range a.flags() {
		all["ETCDCTL_"+strings.ToUpper(f[0])] = f[1]
	}
	return all
}

func (a Access) assignments() (words []string) {
	all := a.Variables()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		words = append(words, name+"="+format.ShellWord(all[name]))
	}
	if a.PasswordFile != "" { // so that it is in no history and no process list
		words = append(words, `ETCDCTL_PASSWORD="$(cat `+format.ShellWord(a.PasswordFile)+`)"`)
	}
	return words
}

// Exports returns lines for the eval of a shell. An earlier login would beat the user of the certificate.
func (a Access) Exports() string {
	words := a.assignments()
	if a.Program != "" {
		words = append(words, "PATH="+format.ShellWord(filepath.Dir(a.Program))+`:"$PATH"`)
	}
	return "unset ETCDCTL_USER ETCDCTL_PASSWORD\nexport " + strings.Join(words, "\nexport ") + "\n"
}
