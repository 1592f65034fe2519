package revbump

import (
	"encoding/binary"
	"errors"

	bolterrors "go.etcd.io/bbolt/errors"
)

// Auth is the content of etcd's buckets auth, authUsers and authRoles (storage/schema/auth.go).
//
// It is a stored format.
type Auth struct {
	On       bool   `json:"on"`
	Revision uint64 `json:"revision"` // incremented with each change of a user or a role
	// Users and Roles have the encoded authpb.User or authpb.Role for each name.
	Users map[string][]byte `json:"users"`
	Roles map[string][]byte `json:"roles"`
}

// SetAuth replaces all users and roles. That needs no entry in the log, because only one member has this database.
func (d Database) SetAuth(a Auth) error {
	enabled := []byte{0}
	if a.On {
		enabled = []byte{1}
	}

	state := map[string][]byte{"authEnabled": enabled, "authRevision": binary.BigEndian.AppendUint64(nil, a.Revision)}
	return errors.Join(d.replaceBucket("auth", state), d.replaceBucket("authUsers", a.Users), d.replaceBucket("authRoles", a.Roles))
}

func (d Database) replaceBucket(name string, content map[string][]byte) error {
	tx := d.meta.Tx()
	if err := tx.DeleteBucket([]byte(name)); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return err
	}

	bucket, err := tx.CreateBucket([]byte(name))
	if err != nil {
		return err
	}

	for key, value := range content {
		if err := bucket.Put([]byte(key), value); err != nil {
			return err
		}
	}
	return nil
}
