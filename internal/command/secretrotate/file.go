package secretrotate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// File is a secret file, as the commands secret ca, secret prefer and secret drop use it.
type File struct {
	Path   string
	Certs  membercerts.Dir // has the record of the secrets that the cluster has dropped
	Stderr io.Writer
}

func (f File) read() (secret.CAs, error) {
	if f.Path == "" {
		return nil, exit.Usagef("no secret was given: pass --secret-file=FILE").About("secret-file")
	}
	cas, err := secret.ReadFile(f.Path)
	if err != nil {
		return nil, exit.Usagef("--secret-file: %w", err).About("secret-file")
	}
	return cas, nil
}

// withoutDropped omits a secret that, according to this host's record, the cluster has dropped in a
// rotation. The secret is kept if the file contains no other.
func (f File) withoutDropped(cas secret.CAs) secret.CAs {
	dropped := f.Certs.Dropped()
	warning := rotation.IgnoredLine(f.Path, cas, dropped)
	if warning == "" {
		return cas
	}
	logging.PrintMessage(f.Stderr, "warning: "+warning)
	return cas.Except(dropped)
}

// Certificates returns the CA certificate of each secret, as PEM.
func (f File) Certificates() (text []byte, err error) {
	cas, err := f.read()
	if err != nil {
		return nil, err
	}
	for _, ca := range f.withoutDropped(cas) { // the leading newline allows appending to a file that lacks a final one
		text = fmt.Appendf(text, "\n# the CA of the secret %s\n%s", ca.ID, secret.CertificatePEM(ca.Cert))
	}
	return text, nil
}

// Rewrite applies the function edit to the file, and returns the secrets that it then contains.
func (f File) Rewrite(edit func(all secret.CAs, id string) (secret.CAs, error), id string) (secret.CAs, error) {
	if conffile.IsHookCopy(f.Path) {
		return nil, exit.Refused(fmt.Errorf("%s cannot be changed, because %w", f.Path, errHookCopy)).
			WithHintf("pass the source from which the hook gets it as --secret-file")
	}

	before, err := f.read()
	if err != nil {
		return nil, err
	}

	inUse := f.withoutDropped(before)
	after, err := edit(inUse, id)
	if err != nil && inUse.ByID(id) == nil && before.ByID(id) != nil {
		err = fmt.Errorf("the cluster has dropped the secret %s, and will never sign with it again", id)
	}

	if err != nil {
		return nil, exit.Refused(fmt.Errorf("%s: %w", f.Path, err))
	}

	if after.String() != before.String() {
		if err := after.Rewrite(f.Path); err != nil {
			return nil, exit.WriteFailed(err)
		}
	}

	return after, nil
}

// PrepareOutput makes the output of secret new private if it is a regular file. It returns the line break that must
// precede the secret there, if any.
func PrepareOutput(out io.Writer) (separator string) {
	f, isFile := tty.Unwrap(out).(*os.File)
	if !isFile {
		return ""
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		_ = f.Chmod(info.Mode() & 0o700) // if this fails, the first command that uses the file complains about its permissions
		if !endsWithNewline(f, info.Size()) {
			return "\n"
		}
	}
	return ""
}

// endsWithNewline reports whether text that is appended to f would begin on a new line. The shell has
// opened the file only for writing, so the file is reopened for reading. If that fails, the result is
// false, because an extra empty line does no harm.
func endsWithNewline(f *os.File, size int64) bool {
	if size == 0 {
		return true
	}
	readable, err := os.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()))
	if err != nil {
		return false
	}
	defer readable.Close()
	var last [1]byte
	_, err = readable.ReadAt(last[:], size-1)
	return err == nil && last[0] == '\n'
}

// verbCheck is the verb of an edit that only tests whether the file can be changed.
const verbCheck rollout.Verb = "check"

// Edit is a change to the secret file. Its String form is the only input that elastic-etcd-secret@.service receives.
type Edit struct {
	Verb   rollout.Verb
	Secret string // the ID of a secret
}

func (e Edit) String() string { return string(e.Verb) + "-" + e.Secret }

// ParseEdit parses the String form of an edit. The error does not quote the text, because it could be a secret.
func ParseEdit(text string) (Edit, error) {
	verb, id, _ := strings.Cut(text, "-")
	e := Edit{rollout.Verb(verb), id}
	known := e.Verb == verbCheck || e.Verb == rollout.Prefer || e.Verb == rollout.Drop
	if !known || !secret.IsID(id) {
		return Edit{}, errors.New("give check-ID, prefer-ID or drop-ID, with the ID of a secret")
	}
	return e, nil
}

// result returns the secrets that the file contains after the edit.
func (e Edit) result(all secret.CAs) (secret.CAs, error) {
	switch e.Verb {
	case rollout.Prefer:
		return all.Preferring(e.Secret)
	case rollout.Drop:
		return all.Without(e.Secret)
	}
	_, err := all.Preferring(e.Secret)
	return all, err
}

// Apply changes the file. If the edit would change nothing, the file is not rewritten, and so keeps its comments.
func (e Edit) Apply(file string) error {
	before, err := secret.ReadFile(file)
	if err != nil {
		return err
	}

	after, err := e.result(before)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", file, err)
	case e.Verb == verbCheck:
		return checkWritable(file)
	case after.String() == before.String():
		return nil
	}

	return after.Rewrite(file)
}

// checkWritable checks the directory, because the file is replaced by a rename. It also checks the file itself, which
// may be immutable or a mount point.
func checkWritable(file string) error {
	target, err := filepath.EvalSymlinks(file)
	if err != nil {
		return err
	}
	if err := cmp.Or(unix.Access(filepath.Dir(target), unix.W_OK), unix.Access(target, unix.W_OK)); err != nil {
		return fmt.Errorf("write %s: %w", target, err)
	}
	return nil
}
