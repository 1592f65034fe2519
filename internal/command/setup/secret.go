package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// SecretPath is where a host keeps its copy of the secret.
const SecretPath = "/etc/elastic-etcd/secret"

// checkSecret compares the given secret with the installed one. During a rotation, the installed file contains two
// secrets, and either of them identifies the same cluster. Whether a different secret is allowed to replace the
// installed file depends on etcd's data, and is decided later by checkReplaceable.
func (r *run) checkSecret() error {
	if err := r.excludeDropped(); err != nil {
		return err
	}
	installed, err := secret.ReadFile(r.path(SecretPath))
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && r.Secret == nil:
		return exit.Usagef("setup needs the secret of the cluster: pass --secret-file=FILE. For a new cluster, generate a secret with elastic-etcd secret new")
	case missing:
		return nil
	case err != nil:
		return exit.Refused(fmt.Errorf("the installed secret cannot be read, and setup does not overwrite it: %w; move %s away", err, SecretPath))
	}
	unknown := slices.DeleteFunc(slices.Clone(r.Secret), func(ca *secret.CA) bool {
		return slices.ContainsFunc(installed, func(have *secret.CA) bool { return have.ID == ca.ID })
	})
	if len(unknown) > 0 {
		r.otherSecret, r.includesInstalled = unknown, len(unknown) < len(r.Secret)
	}
	r.Secret = nil
	return nil
}

// checkNoRotation refuses a --secret-file that contains a new secret in addition to the installed one, unless the
// cluster has already completed that rotation.
func (r *run) checkNoRotation(d data) error {
	if !r.includesInstalled || d.missedRotation {
		return nil
	}
	return exit.Refused(fmt.Errorf("--secret-file contains the secret %s in addition to that of this host, "+
		"and setup does not rotate secrets: to begin a rotation, copy the file over %s on every host, "+
		"and run elastic-etcd secret rotate; if the rotation is over, omit --secret-file", r.otherSecret, SecretPath))
}

// plannedSecret returns the secret that the host will have after this run.
func (r *run) plannedSecret() (*secret.Source, error) {
	if r.Secret != nil {
		return &secret.Source{Name: "--secret-file", CAs: r.Secret}, nil
	}
	cas, err := secret.ReadFile(r.path(SecretPath))
	if err != nil {
		return nil, exit.Refused(err)
	}
	return &secret.Source{Name: SecretPath, CAs: cas}, nil
}

func textOf(cas secret.CAs) []byte {
	var b strings.Builder
	for _, ca := range cas {
		b.WriteString(ca.Secret().Reveal() + "\n")
	}
	return []byte(b.String())
}

// installSecret writes the secret to SecretPath, and makes sure that only root can read it. rollBack removes the file
// if this call created it.
func (r *run) installSecret() (rollBack func(), err error) {
	rollBack = func() {}
	path := r.path(SecretPath)
	if r.Secret == nil && isPrivate(path) {
		return rollBack, nil
	}
	r.recordChange(InstallSecret, SecretPath)
	if r.DryRun {
		return rollBack, nil
	}
	if r.Secret == nil { // the file is already there, for example from cloud-init user data
		err = errors.Join(os.Chown(path, 0, 0), os.Chmod(path, 0o600))
	} else {
		rollBack = func() { os.Remove(path) }
		_, err = atomicfile.Write(path, textOf(r.Secret), 0o600)
	}
	if err != nil {
		return rollBack, exit.WriteFailed(err)
	}
	return rollBack, nil
}

// isPrivate reports whether a file is accessible only to the user of this process, which is root.
func isPrivate(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Perm()&0o077 == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}

// portsFunc probes the ports of the members, and returns which of the given secrets each member trusts and signs with.
type portsFunc func(context.Context, secret.CAs, []joiner.Member) rotation.Members

func probePorts(ctx context.Context, cas secret.CAs, members []joiner.Member) rotation.Members {
	return trustprobe.Members(ctx, etcdconn.Dialer{}, cas, members)
}

// excludeDropped removes a secret from r.Secret if this host's record says that the cluster has dropped it in a
// rotation.
func (r *run) excludeDropped() error {
	dir := membercerts.Dir(statedir.CertsDir(r.root, r.unit))
	dropped := dir.Dropped()
	if warning := rotation.IgnoredLine("--secret-file", r.Secret, dropped); warning != "" {
		r.warn(warning)
		r.Secret = r.Secret.Except(dropped)
	}
	if slices.ContainsFunc(r.Secret, dropped.Has) {
		return exit.Refused(fmt.Errorf("--secret-file contains only the secret %s, which this host's cluster has dropped: "+
			"pass the current secret, or omit --secret-file. To use the dropped secret for a new cluster, first remove %s",
			r.Secret, format.ShellWord(string(dir))))
	}
	return nil
}

// missedRotation reports whether the other members have rotated from this host's secret to the given one. That
// happens, for example, if this machine was reverted to a VM snapshot. With its old secret the host cannot read the
// cluster's record of dropped secrets, so it probes the members' ports instead.
func (r *run) missedRotation(ctx context.Context, d data, installed secret.CAs) bool {
	if r.otherSecret == nil || !d.isMember || d.isUnformed || r.otherSecret.ByID(d.certs.FormerSecretID()) != nil {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(d.disk.Members), func(m joiner.Member) bool { return m.ID == d.disk.MemberID })
	return r.probePorts(ctx, r.otherSecret, others).Replacement(r.otherSecret.IDs(), installed.IDs()) != ""
}

// DroppedSecretWarning returns a warning if the installed secret file contains a secret that the start of etcd found to be
// dropped. Otherwise it returns "".
func DroppedSecretWarning(s settings.Settings) string {
	installed, err := secret.ReadFile(SecretPath)
	if err != nil || s.Certs == nil {
		return ""
	}
	return rotation.IgnoredLine(SecretPath, installed, s.Certs.Dir.Dropped())
}
