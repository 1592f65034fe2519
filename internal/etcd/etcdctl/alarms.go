// Package etcdctl words the commands of etcdctl that an operator has to type.
package etcdctl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Access is how etcdctl reaches a cluster. An empty field is left out.
type Access struct {
	Program       string // the path of etcdctl, "" for the one in PATH
	Endpoint      string // "" if it is not known: etcdctl's default could lead to another cluster
	CA, Cert, Key string
	User          string // etcdctl asks for the password, unless a file has it
	PasswordFile  string // needs ByVariables
	// ByVariables gives the settings as variables. etcdctl ends on a flag whose variable is set, as
	// they are after elastic-etcd client env.
	ByVariables bool
}

// flags returns the names and values of those that are given.
func (a Access) flags() [][2]string {
	all := [][2]string{{"endpoints", a.Endpoint}, {"cacert", a.CA}, {"cert", a.Cert}, {"key", a.Key}, {"user", a.User}}
	return slices.DeleteFunc(all, func(f [2]string) bool { return f[1] == "" })
}

const askURL = `"${URL:?set URL to the client URL of this etcd}"`

// Command returns a command line for a shell.
func (a Access) Command(args string) string {
	program := format.ShellWord(cmp.Or(a.Program, "etcdctl"))
	if a.ByVariables {
		words := a.assignments()
		if a.Endpoint == "" {
			words = append(words, "ETCDCTL_ENDPOINTS="+askURL)
		}
		return strings.Join(append(words, program, args), " ")
	}
	words := []string{program}
	if a.Endpoint == "" {
		words = append(words, "--endpoints="+askURL)
	}
	for _, f := range a.flags() {
		words = append(words, "--"+f[0]+"="+format.ShellWord(f[1]))
	}
	return strings.Join(append(words, args), " ")
}

// Alarm says what to do about an alarm that a cluster of one has kept through a recovery or a
// restore, or returns "" for a kind that etcd does not have. compact is the revision up to which
// the history has to be compacted, 0 if it is already.
func (a Access) Alarm(kind string, compact int64) string {
	disarm := a.Command("alarm disarm")
	switch kind {
	case "CORRUPT":
		return "the alarm CORRUPT remains, so etcd takes no writes: the former members had different data, and this may be the wrong one; if you trust it, run while etcd runs: " + disarm
	case "NOSPACE":
		free := a.Command("--command-timeout=10m defrag")
		if compact != 0 {
			free = fmt.Sprintf("%s && %s", a.Command(fmt.Sprintf("--command-timeout=10m compact --physical %d", compact)), free)
		}
		return "the alarm NOSPACE remains, so etcd takes no writes; elastic-etcd maintain --nospace, with the options of status, frees the space of old revisions and clears it; for the same by etcdctl, run while etcd runs: " + free + " && " + disarm
	}
	return ""
}
