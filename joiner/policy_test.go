package joiner

import "testing"

// TestMoveAway: the command also moves a separate WAL directory, because it would otherwise still hold the data of the
// old member.
func TestMoveAway(t *testing.T) {
	const data = "mv /srv/etcd/member /srv/etcd/member.old"
	for wal, want := range map[string]string{
		"": data, "/srv/etcd/member/wal": data,
		"/srv/etcd/wal":  data + " && mv /srv/etcd/wal /srv/etcd/wal.old",
		"/ssd/wal":       data + " && mv /ssd/wal /ssd/wal.old",
		"/a b;c'd":       data + ` && mv '/a b;c'\''d' '/a b;c'\''d.old'`,
		"/srv/etcd-wals": data + " && mv /srv/etcd-wals /srv/etcd-wals.old",
	} {
		for _, dir := range []string{"/srv/etcd", "/srv/etcd/"} {
			if got := (Policy{DataDir: dir, WALDir: wal}).MoveAway("old"); got != want {
				t.Errorf("data dir %q, WAL dir %q: %s", dir, wal, got)
			}
		}
	}
}
