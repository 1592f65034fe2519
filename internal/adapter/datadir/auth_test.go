package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"
)

// authOf writes a database with the user "app", who has the given password and a permission for the given prefix. It
// returns the data directory and the result of ReadAuth.
func authOf(t *testing.T, password, prefix string) (dataDir string, a Auth) {
	t.Helper()
	dataDir = t.TempDir()
	mkdir(t, filepath.Join(dataDir, "member", "snap"))
	db, err := bbolt.Open(filepath.Join(dataDir, "member", "snap", "db"), 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	user, _ := proto.Marshal(&authpb.User{Password: []byte(password), Roles: []string{"r"}})
	role, _ := proto.Marshal(&authpb.Role{KeyPermission: []*authpb.Permission{{Key: []byte(prefix)}}})
	for _, e := range [][3]string{{"auth", "authEnabled", "\x01"}, {"auth", "authRevision", "\x00\x00\x00\x00\x00\x00\x00\x07"}, {"authUsers", "app", string(user)}, {"authRoles", "r", string(role)}} {
		err := db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(e[0]))
			if err != nil {
				return err
			}
			return b.Put([]byte(e[1]), []byte(e[2]))
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	if a, err = ReadAuth(dataDir); err != nil || !a.On || a.Revision != 7 || len(a.Users) != 1 {
		t.Fatalf("%+v, %v", a, err)
	}

	return dataDir, a
}

func TestReadAuth(t *testing.T) {
	dataDir, first := authOf(t, "one", "/a/")
	app := first.Users["app"]
	if _, a := authOf(t, "two", "/a/"); a.Users["app"].Password == app.Password || a.Users["app"].Rights != app.Rights {
		t.Errorf("another password: %+v", a)
	}

	if _, a := authOf(t, "one", "/b/"); a.Users["app"].Password != app.Password || a.Users["app"].Rights == app.Rights {
		t.Errorf("another prefix: %+v", a)
	}

	if err := os.Rename(filepath.Join(dataDir, "member"), filepath.Join(dataDir, "member.removed-20260101T000000Z")); err != nil {
		t.Fatal(err)
	}

	if _, err := ReadAuth(dataDir); err == nil {
		t.Error("no error without data")
	}
}
