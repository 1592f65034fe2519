package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// SecretPath is where a host keeps its copy of the secret.
const SecretPath = confwrite.SecretPath

// secrets holds what --secret-file means for the secret that is installed on this host.
type secrets struct {
	root       string // see run.root
	probePorts portsFunc
	given      secret.CAs // the secret to install; nil to keep the installed one
	// other is the secret from --secret-file, if it is going to replace the installed one. The checks still use
	// the installed secret.
	other secret.CAs
	// includesInstalled reports that --secret-file contains the installed secret as well as other.
	includesInstalled bool
}

// check compares the given secret with the installed one. During a rotation, the installed file contains two
// secrets, and either of them identifies the same cluster. Whether a different secret is allowed to replace the
// installed file depends on etcd's data, and is decided later by checkReplaceable.
func (s *secrets) check(dir membercerts.Dir, report *Report) error {
	if err := s.excludeDropped(dir, report); err != nil {
		return err
	}

	installed, err := secret.ReadFile(filepath.Join(s.root, SecretPath))
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && s.given == nil:
		return exit.Usagef("setup needs the secret of the cluster: pass --secret-file=FILE%s", confwrite.NewSecretHint(s.root))
	case missing:
		return nil
	case err != nil:
		return exit.Refused(fmt.Errorf("the installed secret cannot be read, and setup does not overwrite it: %w; move %s away", err, SecretPath))
	}

	unknown := filter.Drop(s.given, func(ca *secret.CA) bool {
		return slices.ContainsFunc(installed, func(have *secret.CA) bool { return have.ID == ca.ID })
	})

	if len(unknown) > 0 {
		s.other = unknown
		s.includesInstalled = len(unknown) < len(s.given)
	}

	s.given = nil
	return nil
}

// checkNoRotation refuses a --secret-file that contains a new secret in addition to the installed one, unless the
// cluster has already completed that rotation.
func (s *secrets) checkNoRotation(d data) error {
	if !s.includesInstalled || d.missedRotation {
		return nil
	}
	return exit.Refused(advice.Errorf("--secret-file contains the secret %s in addition to that of this host, "+
		"and setup does not rotate secrets: to begin a rotation, copy the file over %s on every host, "+
		"and run `elastic-etcd secret rotate`; if the rotation is over, omit --secret-file", s.other, SecretPath))
}

// planned returns the secret that the host will have after this run.
func (s *secrets) planned() (*secret.Source, error) {
	if s.given != nil {
		return &secret.Source{Name: "--secret-file", CAs: s.given}, nil
	}
	cas, err := secret.ReadFile(filepath.Join(s.root, SecretPath))
	if err != nil {
		return nil, exit.Refused(err)
	}
	return &secret.Source{Name: SecretPath, CAs: cas}, nil
}

// install writes the secret to SecretPath, and makes sure that only root can read it. rollBack removes the file
// if this call created it.
func (s *secrets) install(dryRun bool, report *Report) (rollBack func(), err error) {
	rollBack = func() {}
	path := filepath.Join(s.root, SecretPath)
	if s.given == nil && isPrivate(path) {
		return rollBack, nil
	}

	report.recordChange(InstallSecret, SecretPath)
	if dryRun {
		return rollBack, nil
	}

	if s.given == nil { // the file is already there, for example from cloud-init user data
		err = errors.Join(os.Chown(path, 0, 0), os.Chmod(path, 0o600), atomicfile.Sync(path))
	} else {
		rollBack = func() { _ = atomicfile.Remove(path) }
		_, err = atomicfile.Write(path, confwrite.SecretText(s.given), 0o600)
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

// excludeDropped removes a secret from the given ones if this host's record says that the cluster has dropped it in a
// rotation.
func (s *secrets) excludeDropped(dir membercerts.Dir, report *Report) error {
	dropped := dir.Dropped()
	if warning := rotation.IgnoredLine("--secret-file", s.given, dropped); warning != "" {
		report.warn(warning)
		s.given = s.given.Except(dropped)
	}
	if slices.ContainsFunc(s.given, dropped.Has) {
		return exit.Refused(fmt.Errorf("--secret-file contains only the secret %s, which this host's cluster has dropped: "+
			"pass the current secret, or omit --secret-file. To use the dropped secret for a new cluster, first remove %s",
			s.given, format.ShellWord(string(dir))))
	}
	return nil
}

// missedRotation reports whether the other members have rotated from this host's secret to the given one. That
// happens, for example, if this machine was reverted to a VM snapshot. With its old secret the host cannot read the
// cluster's record of dropped secrets, so it probes the members' ports instead.
func (s *secrets) missedRotation(ctx context.Context, d data, installed secret.CAs) bool {
	if s.other == nil || !d.isMember || d.isUnformed || s.other.ByID(d.certs.FormerSecretID()) != nil {
		return false
	}
	others := filter.Drop(d.disk.Members, func(m joiner.Member) bool { return m.ID == d.disk.MemberID })
	return s.probePorts(ctx, s.other, others).Replacement(s.other.IDs(), installed.IDs()) != ""
}

// DroppedSecretWarning returns a warning if the installed secret file contains a secret that the start of etcd found to be
// dropped. Otherwise it returns "".
func DroppedSecretWarning(certs *membercerts.Host) string {
	installed, err := secret.ReadFile(SecretPath)
	if err != nil || certs == nil {
		return ""
	}
	return rotation.IgnoredLine(SecretPath, installed, certs.Dir.Dropped())
}
