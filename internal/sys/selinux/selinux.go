// Package selinux finds files whose SELinux label prevents systemd from running a service. It asks the kernel what the
// loaded policy allows, so it needs no list of valid labels, and it respects local modules and booleans. If the kernel
// does not answer, it reports no problem.
package selinux

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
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
	Fix  string // a shell command for root
}

func (p *Problem) Error() string { return p.Text }

// String returns the problem and its fix in one line.
func (p *Problem) String() string { return p.Text + ": run " + p.Fix }

// Unreadable returns a problem if SELinux is enforcing and prevents systemd from reading a file, such as that of
// EnvironmentFile= or LoadCredential=. The commands of elastic-etcd can usually still read it.
func Unreadable(k Kernel, path string) *Problem {
	systemd, path, label := labels(k, path)
	if label == "" || !k.Denies(systemd, label, "file", "open", "read") {
		return nil
	}
	return &Problem{
		Text: fmt.Sprintf("SELinux does not let systemd read %s, because it has the label %s", path, label.Type()),
		Fix:  relabel(path, "etc_t", configDirs),
	}
}

// Unexecutable returns a problem if SELinux is enforcing and prevents systemd from executing a program.
func Unexecutable(k Kernel, program string) *Problem {
	systemd, program, label := labels(k, program)
	if label == "" || !k.Denies(systemd, label, "file", "execute") {
		return nil
	}
	return &Problem{
		Text: fmt.Sprintf("SELinux does not let systemd run %s, because it has the label %s", program, label.Type()),
		Fix:  relabel(program, "bin_t", programDirs),
	}
}

// etcd and elastic-etcd need these permissions in whichever domain they run, and RHEL's policy denies them to systemd's
// domain: connecting to a port such as 2380, and removing a directory below /var/lib.
const (
	ordinaryPort Label = "system_u:object_r:unreserved_port_t:s0"
	stateDir     Label = "system_u:object_r:var_lib_t:s0"
)

// UnfitForService returns a problem if systemd cannot execute a program. It also returns one if the program's label leaves
// the process in systemd's own domain, where the policy keeps it from working. That happens to a program below /usr/lib,
// which is labelled as a library.
func UnfitForService(k Kernel, program string) *Problem {
	if p := Unexecutable(k, program); p != nil {
		return p
	}

	systemd, program, label := labels(k, program)
	if label == "" || k.Transition(systemd, label).Type() != systemd.Type() {
		return nil
	}

	if !k.Denies(systemd, ordinaryPort, "tcp_socket", "name_connect") && !k.Denies(systemd, stateDir, "dir", "rmdir") {
		return nil
	}

	return &Problem{
		Text: fmt.Sprintf("%s has the SELinux label %s, so systemd runs it in the domain %s, "+
			"which restricts its connections and files", program, label.Type(), systemd.Type()),
		Fix: relabel(program, "bin_t", programDirs),
	}
}

// Unwritable returns a problem if the policy confines the service of a program, and prevents it from creating files in a
// directory. RHEL's policy does not confine etcd, but a local module may.
func Unwritable(k Kernel, program, dir string) *Problem {
	systemd, _, ofProgram := labels(k, program)
	_, dir, label := labels(k, dir)
	if ofProgram == "" || label == "" {
		return nil
	}

	domain := k.Transition(systemd, ofProgram)
	if domain == "" || domain.Type() == systemd.Type() || !k.Denies(domain, label, "dir", "search", "write", "add_name") {
		return nil
	}

	return &Problem{
		Text: fmt.Sprintf("SELinux does not let the domain %s write to %s, because it has the label %s", domain.Type(), dir, label.Type()),
		Fix:  "restorecon -R -F " + format.ShellWord(dir),
	}
}

// labels returns the label of systemd, the file to which a path resolves, and the label of that file. The file's label is
// "" if there is nothing to check.
func labels(k Kernel, path string) (systemd Label, file string, label Label) {
	if systemd = k.Systemd(); systemd == "" {
		return "", path, ""
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return systemd, path, k.File(path)
}

// The directories whose default label is suitable for a configuration file, and for a program.
var (
	configDirs  = regexp.MustCompile(`^/(etc|run|usr)/`)
	programDirs = regexp.MustCompile(`^/(usr|usr/local|var/usrlocal|opt|var/opt)/(bin|sbin|libexec)/|^/usr/lib/systemd/system-generators/`)
)

// relabel returns the command that sets the SELinux type of a file. If the default label of the path is suitable,
// restorecon is enough. Elsewhere, restorecon would only restore the label that caused the problem, so semanage
// changes the default, which survives a relabelling. chcon follows in any case, because a minimal system lacks semanage.
func relabel(path, fileType string, suits *regexp.Regexp) string {
	if suits.MatchString(path) {
		return "restorecon -F " + format.ShellWord(path)
	}
	pattern := strings.ReplaceAll(regexp.QuoteMeta(path), " ", `\x20`) // semanage rejects spaces
	return fmt.Sprintf("semanage fcontext -a -t %s %s; chcon -t %[1]s %[3]s", fileType, format.ShellWord(pattern), format.ShellWord(path))
}
