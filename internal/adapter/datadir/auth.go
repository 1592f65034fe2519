package datadir

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
)

// Auth is the authentication state in the database of an etcd 3: who can log in.
type Auth struct {
	On       bool
	Revision uint64 // incremented with each change of a user or a role
	Users    map[string]User
}

// User holds digests of a user's password and permissions. They serve only to compare two databases.
type User struct {
	Password, Rights [sha256.Size]byte
}

// ReadAuth reads the authentication state of a member whose etcd is stopped. The result may not reflect
// the last entries of the member's log.
func ReadAuth(dataDir string) (Auth, error) {
	return fromDatabase(filepath.Join(dataDir, "member"), func(f *os.File, size int64) (Auth, error) {
		stored, _, err := StoredAuth(f, size)
		if err != nil {
			return Auth{}, err
		}
		return AuthOf(stored)
	})
}

// fromDatabase opens the database in a member directory, and returns the result of read.
func fromDatabase[T any](member string, read func(f *os.File, size int64) (T, error)) (zero T, err error) {
	snap, err := openDirIfAny(filepath.Join(member, "snap"))
	if err != nil {
		return zero, err
	}
	p := &memberDirs{snap: snap}
	defer p.close()
	f, info, err := p.openSnap("db")
	if err != nil {
		return zero, err
	}
	defer f.Close()
	return read(f, info.Size())
}

// StoredAuth returns the users and roles of a database as etcd stores them, and the IDs of its members.
func StoredAuth(db io.ReaderAt, size int64) (a revbump.Auth, members []string, err error) {
	file, err := bolt.OpenCut(db, size, maxBackend)
	if err != nil {
		return a, nil, err
	}

	read := func(bucket string) map[string][]byte {
		content := map[string][]byte{}
		err = errors.Join(err, file.Each(bucket, func(key, value []byte) error {
			content[string(key)] = bytes.Clone(value)
			return nil
		}))
		return content
	}

	state := read("auth")
	a = revbump.Auth{On: string(state["authEnabled"]) == "\x01", Users: read("authUsers"), Roles: read("authRoles")}
	if revision := state["authRevision"]; len(revision) == 8 {
		a.Revision = binary.BigEndian.Uint64(revision)
	}

	members = slices.Sorted(maps.Keys(read("members")))
	_, undecodable := AuthOf(a)
	return a, members, errors.Join(err, undecodable)
}

// AuthOf decodes the users and roles.
func AuthOf(stored revbump.Auth) (Auth, error) {
	roles := map[string][sha256.Size]byte{}
	for name, value := range stored.Roles {
		var role authpb.Role
		if err := proto.Unmarshal(value, &role); err != nil {
			return Auth{}, fmt.Errorf("role %q: %w", name, err)
		}
		var rights []string
		for _, p := range role.KeyPermission {
			rights = append(rights, fmt.Sprintf("%d %q %q", p.PermType, p.Key, p.RangeEnd))
		}
		roles[name] = digestOfSet(rights)
	}

	a := Auth{On: stored.On, Revision: stored.Revision, Users: map[string]User{}}
	for name, value := range stored.Users {
		var user authpb.User
		if err := proto.Unmarshal(value, &user); err != nil {
			return Auth{}, fmt.Errorf("user %q: %w", name, err)
		}
		var rights []string
		for _, role := range user.Roles {
			rights = append(rights, fmt.Sprintf("%q %x", role, roles[role]))
		}
		a.Users[name] = User{Password: sha256.Sum256(user.Password), Rights: digestOfSet(rights)}
	}
	return a, nil
}

// SharePassword reports whether a user has the same hash of a password in both.
func SharePassword(a, b revbump.Auth) bool {
	first, _ := AuthOf(a) // what cannot be decoded has no users
	second, _ := AuthOf(b)
	for name, u := range first.Users {
		if other, exists := second.Users[name]; exists && u.Password == other.Password && u.Password != sha256.Sum256(nil) {
			return true
		}
	}
	return false
}

func digestOfSet(elements []string) [sha256.Size]byte {
	slices.Sort(elements)
	return sha256.Sum256(fmt.Append(nil, elements))
}
