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

// check is the edit that only finds out whether the file can be changed.
const check rollout.Verb = "check"

// Edit is a change of the secret file. Its text is all that elastic-etcd-secret@.service is told.
type Edit struct {
	Verb   rollout.Verb
	Secret string // an ID
}

func (e Edit) String() string { return string(e.Verb) + "-" + e.Secret }

// ParseEdit reads the text of an edit. The error does not quote it, as it may be a secret.
func ParseEdit(text string) (Edit, error) {
	verb, id, _ := strings.Cut(text, "-")
	e := Edit{rollout.Verb(verb), id}
	known := e.Verb == check || e.Verb == rollout.Prefer || e.Verb == rollout.Drop
	if !known || !secret.IsID(id) {
		return Edit{}, errors.New("give check-ID, prefer-ID or drop-ID, with the ID of a secret")
	}
	return e, nil
}

// result returns the secrets that a file has after the edit.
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

// Apply changes the file. A file that already has the result stays as it is, with its comments.
func (e Edit) Apply(file string) error {
	before, err := secret.ReadFile(file)
	if err != nil {
		return err
	}
	after, err := e.result(before)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", file, err)
	case e.Verb == check:
		return checkWritable(file)
	case after.String() == before.String():
		return nil
	}
	return after.Rewrite(file)
}

// checkWritable asks about the directory, in which the file is replaced, and about the file, which may
// be immutable or a mount.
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
