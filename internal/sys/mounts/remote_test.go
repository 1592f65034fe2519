package mounts

import (
	"slices"
	"testing"
)

func TestThatMayHang(t *testing.T) {
	table := Parse(`1 0 0:1 / / rw - nfs4 server:/root rw
2 1 0:2 / /mnt/back\040up rw - fuse.s3fs s3fs rw
3 1 0:3 / /idle rw - autofs systemd-1 rw
4 1 0:4 / /data rw - autofs systemd-1 rw
5 4 8:1 / /data rw - ext4 /dev/sda1 rw
`)
	if got, want := table.ThatMayHang(), []string{"/mnt/back up", "/idle"}; !slices.Equal(got, want) {
		t.Errorf("ThatMayHang() = %q, want %q", got, want)
	}
}
