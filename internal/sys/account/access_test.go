//go:build linux

package account

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const noID = ^uint32(0)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scramble gives a file an owner, a mode and perhaps an access control list.
func scramble(t *testing.T, r *rand.Rand, path string) {
	id := func() uint32 { return 4000 + r.Uint32N(4) }
	rights := func() Right { return Right(r.IntN(8) | r.IntN(8)) }
	must(t, os.Chown(path, int(id()), int(id())))
	acl := []aclEntry{{0x01, rights(), noID}, {aclOwningGroup, rights(), noID}, {0x20, rights(), noID}}
	if r.IntN(2) == 0 {
		acl = []aclEntry{acl[0], {aclUser, rights(), id()}, acl[1], {aclGroup, rights(), id()}, {0x10, Right(r.IntN(8)), noID}, acl[2]}
	}

	raw, err := binary.Append([]byte{2, 0, 0, 0}, binary.LittleEndian, acl)
	must(t, err)
	if err = unix.Setxattr(path, "system.posix_acl_access", raw, 0); errors.Is(err, unix.ENOTSUP) {
		t.Skip("NOT TESTED: this file system has no access control lists")
	}

	must(t, err)
}

func TestDeniedAgreesWithTheKernel(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: other users need root (.ci/run has it)")
	}

	top := t.TempDir()
	must(t, os.Chmod(filepath.Dir(top), 0o755))
	must(t, errors.Join(os.Mkdir(top+"/links", 0o755), os.Mkdir(top+"/files", 0o755), os.WriteFile(top+"/files/key", nil, 0o600)))
	must(t, os.Symlink("../files/key", top+"/links/key"))
	u := Account{UID: 4000, GID: 4001, Groups: []int{4002}}
	r, seen := rand.New(rand.NewPCG(1, 2)), map[bool]int{}
	for round := range 150 {
		for _, name := range []string{"/links", "/files", "/files/key"} {
			scramble(t, r, top+name)
		}
		want, redirect := Read, `: <"$0"`
		if round%2 == 0 {
			want, redirect = Write, `: >>"$0"`
		}
		open := exec.Command("sh", "-c", redirect, top+"/links/key")
		open.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 4000, Gid: 4001, Groups: []uint32{4002}}}
		opens := open.Run() == nil
		seen[opens]++
		if d, err := u.FindDenial(top+"/links/key", want); err != nil || (d == nil) != opens {
			t.Fatalf("round %d: the kernel opens it: %t, but Denied returns %v, %v", round, opens, d, err)
		}
	}

	if seen[true] < 10 || seen[false] < 10 {
		t.Errorf("the rounds are one-sided: %v", seen)
	}
}

func TestDeniedOnBadPaths(t *testing.T) {
	dir := t.TempDir()
	must(t, errors.Join(os.Symlink("loop", dir+"/loop"), os.Symlink("gone", dir+"/dangling"), os.WriteFile(dir+"/file", nil, 0o600)))
	for name, want := range map[string]error{"loop": syscall.ELOOP, "dangling": fs.ErrNotExist, "gone/file": fs.ErrNotExist, "file/below": syscall.ENOTDIR} {
		if _, err := (Account{}).FindDenial(filepath.Join(dir, name), Read); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}
