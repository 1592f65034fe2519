// Package etcdctl builds the etcdctl command lines that messages tell an operator to run, and the environment
// variables that connect etcdctl to a cluster. It does not run etcdctl.
package etcdctl

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Access holds the options with which etcdctl connects to a cluster. Empty fields are omitted from the command.
type Access struct {
	Program       string // the path of etcdctl, "" for the one in PATH
	Endpoint      string // "" if unknown; the command then requires $URL, because etcdctl's default could be another cluster
	CA, Cert, Key string
	User          string // etcdctl prompts for the password, unless PasswordFile is set
	PasswordFile  string // needs ByVariables
	// ByVariables passes the options as environment variables instead of flags. etcdctl fails if both a flag and its
	// variable are set, and the operator's shell may have the variables from "elastic-etcd client env".
	ByVariables bool
}

// flags returns the names and values of the flags that are set.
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

// Alarm returns instructions for clearing an alarm that is still active in a single-member cluster after a recovery
// or a restore. It returns "" for an unknown kind of alarm. The parameter compact is the revision up to which the
// history must be compacted, or 0 if no compaction is needed.
func (a Access) Alarm(kind string, compact int64) string {
	disarm := a.Command("alarm disarm")
	switch kind {
	case "CORRUPT":
		return "the alarm CORRUPT remains, so etcd accepts no writes: the former members had different data, " +
			"and this copy may be the wrong one; if you trust it, run this while etcd is running: " + disarm
	case "NOSPACE":
		free := a.Command("--command-timeout=10m defrag")
		if compact != 0 {
			free = fmt.Sprintf("%s && %s", a.Command(fmt.Sprintf("--command-timeout=10m compact --physical %d", compact)), free)
		}
		return "the alarm NOSPACE remains, so etcd accepts no writes; elastic-etcd maintain --nospace, " +
			"with the same options as status, frees the space of old revisions and clears the alarm; " +
			"to do that with etcdctl instead, run this while etcd is running: " + free + " && " + disarm
	}

	return ""
}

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
