package datadir

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/datadir/bolt"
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

// SnapshotAuth reads the authentication state of a snapshot.
func SnapshotAuth(f *os.File) (Auth, error) {
	info, err := f.Stat()
	if err != nil {
		return Auth{}, err
	}
	return readAuth(f, info.Size())
}

// ReadAuth reads the authentication state of a member whose etcd is stopped. The result may not reflect
// the last entries of the member's log.
func ReadAuth(dataDir string) (Auth, error) { return memberAuth(filepath.Join(dataDir, "member")) }

// LastArchivedAuth is like ReadAuth, but reads the newest archive that was made since the given time.
func LastArchivedAuth(dataDir string, since time.Time) (Auth, error) {
	archives := archivesSince(filepath.Join(dataDir, "member"), since)
	if len(archives) == 0 {
		return Auth{}, ErrNoData
	}
	return memberAuth(archives[len(archives)-1])
}

func memberAuth(member string) (Auth, error) { return fromDatabase(member, readAuth) }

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

func readAuth(f *os.File, size int64) (Auth, error) {
	file, err := bolt.OpenCut(f, size, maxBackend)
	if err != nil {
		return Auth{}, err
	}

	enabled, err1 := file.Get("auth", "authEnabled")
	a := Auth{On: string(enabled) == "\x01", Users: map[string]User{}}
	revision, err0 := file.Get("auth", "authRevision")
	if len(revision) == 8 {
		a.Revision = binary.BigEndian.Uint64(revision)
	}

	roles := map[string][sha256.Size]byte{}
	err2 := file.Each("authRoles", func(name, value []byte) error {
		var role authpb.Role
		if err := proto.Unmarshal(value, &role); err != nil {
			return fmt.Errorf("role %q: %w", name, err)
		}
		var rights []string
		for _, p := range role.KeyPermission {
			rights = append(rights, fmt.Sprintf("%d %q %q", p.PermType, p.Key, p.RangeEnd))
		}
		roles[string(name)] = digestOfSet(rights)
		return nil
	})

	err3 := file.Each("authUsers", func(name, value []byte) error {
		var user authpb.User
		if err := proto.Unmarshal(value, &user); err != nil {
			return fmt.Errorf("user %q: %w", name, err)
		}
		var rights []string
		for _, role := range user.Roles {
			rights = append(rights, fmt.Sprintf("%q %x", role, roles[role]))
		}
		a.Users[string(name)] = User{Password: sha256.Sum256(user.Password), Rights: digestOfSet(rights)}
		return nil
	})

	return a, errors.Join(err0, err1, err2, err3)
}

func digestOfSet(elements []string) [sha256.Size]byte {
	slices.Sort(elements)
	return sha256.Sum256(fmt.Append(nil, elements))
}
