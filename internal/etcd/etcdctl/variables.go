package etcdctl

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Variables returns the ETCDCTL_ environment variables that are equivalent to the flags.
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
	if a.PasswordFile != "" { // keeps the password out of the shell history and the process list
		words = append(words, `ETCDCTL_PASSWORD="$(cat `+format.ShellWord(a.PasswordFile)+`)"`)
	}
	return words
}

// Exports returns commands for a shell to eval. They unset an earlier login, which would take precedence over the
// user in the certificate.
func (a Access) Exports() string {
	words := a.assignments()
	if a.Program != "" {
		words = append(words, "PATH="+format.ShellWord(filepath.Dir(a.Program))+`:"$PATH"`)
	}
	return "unset ETCDCTL_USER ETCDCTL_PASSWORD\nexport " + strings.Join(words, "\nexport ") + "\n"
}
