package conffile

import (
	"errors"
	"io/fs"
	"testing"
)

// TestUnreadable: only a read-only command continues without a file that the user cannot read.
func TestUnreadable(t *testing.T) {
	denied := &fs.PathError{Op: "open", Path: "x", Err: fs.ErrPermission}
	for want, err := range map[bool]error{true: errors.Join(nil, errors.Join(denied, denied)), false: errors.Join(denied, errors.New("a bad line"))} {
		if got := OnlyUnreadable(err); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}
