package secretrotate

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
)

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
