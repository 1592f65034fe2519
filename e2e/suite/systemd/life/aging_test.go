package life

import (
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// createAged creates the cluster, and makes the files of its first day as outdated as years would: the addresses of the
// other hosts are dead, and /tmp is empty. Provisioned hosts keep their addresses, so their files stay current.
func (l *life) createAged() {
	l.kind.create(l)
	if l.kind.provision != nil {
		return
	}

	for _, h := range l.members {
		for i, other := range without(l.members, h) {
			dead := fmt.Sprint(other.Addr[:strings.LastIndex(other.Addr, ".")+1], 240+i)
			h.Run("sed", "-i", "-E", fmt.Sprintf(`/_(HOSTS|ENDPOINTS)=/s/\b%s\b/%s/`, other.Addr, dead), systemd.ConfigFile)
		}
	}

	l.typesOnAll(l.members, "rm -f /tmp/password; sync --file-system /etc; systemctl daemon-reload; systemctl restart elastic-etcd-maintain")
}

// bootClone starts a copy of a member's machine at another address, while the original runs.
func (l *life) bootClone() {
	original := l.anyMember()
	clone := l.boot()
	defer clone.Destroy()

	// The database comes before the log, as it does on a disk after a power cut.
	l.types(original, `wal=$(readlink /proc/$(systemctl show -P MainPID etcd)/fd/* | grep -m1 /member/wal/)
		cp -a --parents "${wal%/wal/*}"/{snap,wal/*.wal} /tmp
		tar --create --sparse --file=image --ignore-failed-read /etc/{passwd,group,*etcd*,default/etcd} /var/lib/elastic-etcd \
			/usr/bin/etcd /usr/lib*/elastic-etcd "$(systemctl show -P FragmentPath etcd)" -C /tmp ".${wal%/member/*}" || [ $? = 1 ]`)
	l.copyFiles(original, clone, "image")
	l.types(clone, "tar --extract --numeric-owner --file=image --directory=/; systemctl daemon-reload; systemctl start --no-block etcd")

	l.await("the refusal on the clone", func(context.Context) error {
		_, err := clone.Try("journalctl", "--unit=etcd", "--grep=data-elsewhere|is a copy|is running there")
		return err
	})
	if pid := strings.TrimSpace(systemd.EtcdProperty(clone.Machine, "ExecMainPID")); pid != "0" {
		l.Errorf("etcd has started on the clone, as process %s", pid)
	}

	// Whatever the clone's operator is told, the original must stay a member, which the check after each step shows.
	out, _ := l.tries(clone, "elastic-etcd status -o json")
	if len(systemd.AdviceIn(out)) == 0 {
		l.Errorf("status has no advice on the clone")
	}
}
