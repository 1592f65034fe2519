// Package selinux finds the files whose SELinux label keeps systemd from running a service. It asks
// the kernel what the loaded policy allows, so it has no list of good labels, and respects local
// modules and booleans. Where the kernel does not answer, it reports nothing.
package selinux

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/sttts/elastic-etcd/internal/format"
)

// Label is a security context, such as system_u:object_r:bin_t:s0.
type Label string

// Type returns the part that the policy's rules name, such as bin_t.
func (l Label) Type() string {
	if parts := strings.Split(string(l), ":"); len(parts) > 2 {
		return parts[2]
	}
	return ""
}

// Kernel is what this package asks of SELinux. A Label is "" if it is unknown.
type Kernel interface {
	// Systemd returns the label of PID 1, and "" unless SELinux is enforcing.
	Systemd() Label
	// File returns the label of a file.
	File(path string) Label
	// Denies reports whether the kernel would refuse a process one of the permissions on an object.
	Denies(process, object Label, class string, permissions ...string) bool
	// Transition returns the label that a process gets when it executes a program.
	Transition(process, program Label) Label
}

// Problem is a file with a label that does not suit its use.
type Problem struct {
	Text string // names the file, its label and the effect
	Cure string // a shell command for root
}

func (p *Problem) Error() string { return p.Text }

// Unreadable returns a problem if SELinux is enforcing and denies systemd to read a file, such as
// that of EnvironmentFile= or LoadCredential=. Our own commands can usually read it all the same.
func Unreadable(k Kernel, path string) *Problem {
	systemd, path, label := labels(k, path)
	if label == "" || !k.Denies(systemd, label, "file", "open", "read") {
		return nil
	}
	return &Problem{
		Text: fmt.Sprintf("SELinux does not let systemd read %s, because it has the label %s", path, label.Type()),
		Cure: relabel(path, "etc_t", configDirs),
	}
}

// labels returns the label of systemd, the file to which a path leads, and its label. That is "" if
// there is nothing to check.
func labels(k Kernel, path string) (systemd Label, file string, label Label) {
	if systemd = k.Systemd(); systemd == "" {
		return "", path, ""
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return systemd, path, k.File(path)
}

// configDirs are where the policy's default label suits a configuration.
var configDirs = regexp.MustCompile(`^/(etc|run|usr)/`)

// relabel returns the command that gives a file a type. Where the default label of the path suits,
// restorecon is enough. Elsewhere it would restore the label that has failed.
func relabel(path, fileType string, suits *regexp.Regexp) string {
	if suits.MatchString(path) {
		return "restorecon -F " + format.ShellWord(path)
	}
	return "chcon -t " + fileType + " " + format.ShellWord(path)
}
