package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// SecretPath is where a host keeps its copy of the secret.
const SecretPath = "/etc/elastic-etcd/secret"

// checkSecret compares the given secret with the installed one. During a rotation that file has two,
// and either of them is the same cluster's. Whether another one may replace it depends on the data.
func (r *run) checkSecret() error {
	if err := r.leaveOutDropped(); err != nil {
		return err
	}
	installed, err := secret.ReadFile(r.path(SecretPath))
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && r.Secret == nil:
		return exit.Usagef("setup needs the secret of the cluster: give --secret-file=FILE; for a new cluster, elastic-etcd secret new prints one")
	case missing:
		return nil
	case err != nil:
		return exit.Refused(fmt.Errorf("the installed secret is not overwritten, and cannot be read: %w; move %s away", err, SecretPath))
	}
	unknown := slices.DeleteFunc(slices.Clone(r.Secret), func(ca *secret.CA) bool {
		return slices.ContainsFunc(installed, func(have *secret.CA) bool { return have.ID == ca.ID })
	})
	if len(unknown) > 0 {
		r.otherSecret, r.besideInstalled = unknown, len(unknown) < len(r.Secret)
	}
	r.Secret = nil
	return nil
}

// checkNoRotation refuses a new secret beside the installed one, unless the cluster has that rotation behind it.
func (r *run) checkNoRotation(d data) error {
	if !r.besideInstalled || d.missedRotation {
		return nil
	}
	return exit.Refused(fmt.Errorf("--secret-file has the secret %s beside that of this host, and setup does not rotate: to begin a rotation, copy the file over %s on every host, and run elastic-etcd secret rotate; if the rotation is over, leave out --secret-file", r.otherSecret, SecretPath))
}

// secretToBe returns the secret that the host will have.
func (r *run) secretToBe() (*secret.Source, error) {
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

// installSecret makes SecretPath a file of root alone. takeBack removes a file that it has made.
func (r *run) installSecret() (takeBack func(), err error) {
	takeBack = func() {}
	path := r.path(SecretPath)
	if r.Secret == nil && isPrivate(path) {
		return takeBack, nil
	}
	r.record(InstallSecret, SecretPath)
	if r.DryRun {
		return takeBack, nil
	}
	if r.Secret == nil { // user data has put it there
		err = errors.Join(os.Chown(path, 0, 0), os.Chmod(path, 0o600))
	} else {
		takeBack = func() { os.Remove(path) }
		_, err = atomicfile.Write(path, textOf(r.Secret), 0o600)
	}
	if err != nil {
		return takeBack, exit.WriteFailed(err)
	}
	return takeBack, nil
}

// isPrivate reports whether only the user of this process, which is root, can use a file.
func isPrivate(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Perm()&0o077 == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}
