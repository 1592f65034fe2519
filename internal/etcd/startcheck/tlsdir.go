package startcheck

// The directory of the certificates also has the admin's key, which etcd's user must not read.

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// AnyTLSDir describes a value of --tls-dir for a container, if SuitableTLSDir finds none.
const AnyTLSDir = "a new directory below a mount of the container that belongs to root and has no data of etcd"

// SuitableTLSDir returns a directory for the certificates that etcd's container can see, or "" if it has no such mount.
// root is the directory that contains /etc, or "" for /.
func SuitableTLSDir(root string, mounts []launch.Mount, etcdDirs ...string) string {
	isUsable := func(dir string) bool { return canHaveTLSDir(filepath.Join(root, dir)) }
	return tlsDirIn(mounts, isUsable, etcdDirs...)
}

var (
	// forCertificates matches a directory that is meant for settings or certificates. Others may be backed up or
	// shipped elsewhere, as logs are, and are no place for a private key.
	forCertificates = regexp.MustCompile(`^/etc/|(?i)(cert|pki|ssl|tls)`)
	// unsuitableDirs do not survive a reboot or an update, or are hidden from the sandbox of maintain.
	unsuitableDirs = []string{"/dev", "/home", "/proc", "/root", "/run", "/sys", "/tmp", "/usr", "/var/run", "/var/tmp"}
)

// tlsDirIn returns a new directory below the best of a container's mounts, or "" if none is suitable. etcd's own
// directories are not, because they are archived or replaced as a whole, and wrappers give them to etcd's user.
func tlsDirIn(mounts []launch.Mount, isUsable func(dir string) bool, etcdDirs ...string) string {
	container := launch.Container{Mounts: mounts}
	var dirs []string
	for _, m := range mounts {
		dir := filepath.Join(m.Source, "elastic-etcd")
		contains := func(parent string) bool { return hasCleanPrefix(dir, parent) }
		isMeant := forCertificates.MatchString(m.Source) || forCertificates.MatchString(m.Target)
		isLasting := !slices.ContainsFunc(slices.Concat(unsuitableDirs, etcdDirs), contains)
		_, isVisible := container.PathOf(dir)
		if isMeant && isLasting && isVisible && isUsable(m.Source) {
			dirs = append(dirs, dir)
		}
	}

	// A directory of etcd's own is best, because other containers may mount one such as /etc/ssl/certs, too.
	own := slices.IndexFunc(dirs, func(dir string) bool { return strings.Contains(filepath.Dir(dir), "etcd") })
	if own >= 0 {
		return dirs[own]
	}

	return cmp.Or(dirs...)
}

// canHaveTLSDir reports whether root can write to a directory that no other user owns. A directory of etcd's user is
// likely to be handed to that user again, with all that it contains.
func canHaveTLSDir(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() || belongsToOtherUser(info) {
		return false
	}

	const mayWrite = 2 // W_OK of access(2)
	err = syscall.Access(dir, mayWrite)
	return err == nil || errors.Is(err, syscall.EACCES) // check-config may run without root
}

func belongsToOtherUser(info fs.FileInfo) bool {
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner != 0 && owner != os.Geteuid()
}

// hasCleanPrefix reports whether a path is the directory dir, which may be "", or is below it.
// Unlike for fspath.IsBelow, nothing is below "" or "/".
func hasCleanPrefix(path, dir string) bool {
	return dir != "" && strings.HasPrefix(filepath.Clean(path)+"/", filepath.Clean(dir)+"/")
}

// moveTLSDir says how to choose another directory for the certificates.
func (e Etcd) moveTLSDir() string {
	if !e.inContainer {
		return "remove --tls-dir (ELASTIC_ETCD_TLS_DIR)"
	}
	if dir := SuitableTLSDir("", e.mounts, e.DataDir, e.WALDir); dir != "" {
		return "set --tls-dir (ELASTIC_ETCD_TLS_DIR) to " + format.ShellWord(dir)
	}
	return "set --tls-dir (ELASTIC_ETCD_TLS_DIR) to " + AnyTLSDir
}

// Exposure says why a user other than root can get the admin's key. The zero value means that none can.
type Exposure struct {
	Text   string
	Remedy advice.Advice
}

// AdminKeyExposure reports whether a user other than root can read the admin's key. It checks the present owner and
// mode of the file, because there is no way to predict how a wrapper will change them. It predicts only one case: a key
// inside the data or WAL directory is reported even while only root can read it, because units and wrappers commonly
// give those directories to etcd's user.
func (e Etcd) AdminKeyExposure() (x Exposure) {
	if e.Certs == "" {
		return x
	}

	dir, key := string(e.Certs), e.Certs.Path(membercerts.AdminKeyFile)
	isWithData := hasCleanPrefix(dir, e.DataDir) || hasCleanPrefix(dir, e.WALDir)
	runsAsRoot := e.process.user == nil || slices.Contains([]string{"", "root", "0"}, e.process.user.Name)
	hasOwnUser := e.inContainer || !runsAsRoot
	info, err := os.Stat(key)
	isReadable := err == nil && (belongsToOtherUser(info) || info.Mode()&0o044 != 0)

	switch {
	case isReadable:
		x.Text = fmt.Sprintf("%s is the key of etcd's admin, but a user other than root can read it", key)
	case isWithData && hasOwnUser:
		x.Text = fmt.Sprintf("%s is the key of etcd's admin, but is among etcd's data, "+
			"which units and wrappers give to etcd's user", key)
	default:
		return x
	}

	if isWithData {
		x.Remedy = advice.Of("%s, restart etcd, and delete the former directory", advice.Text(e.moveTLSDir()))
	} else {
		x.Remedy = advice.Of("keep etcd's unit and its scripts from changing the owner or the mode of these files, "+
			"and run: `chown root %s %[2]s && chmod 400 %[2]s`", dir, key)
	}
	return x
}

// adminKey only warns, because keeping etcd down would not take the key back.
func (c *check) adminKey() {
	if x := c.AdminKeyExposure(); x.Text != "" {
		text := x.Text + ": " + x.Remedy.String()
		c.problems = append(c.problems, Problem{Text: text, Uncertain: true, Advisory: true})
	}
}
