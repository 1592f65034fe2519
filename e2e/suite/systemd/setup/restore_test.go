package setup

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdRestoreLinesKeepTheirMeaning restores the latest data of a directory, interrupts that, and completes it with
// the printed lines, one of which is mistyped at first.
func TestSystemdRestoreLinesKeepTheirMeaning(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := setUpThree(f)
	first, second := hosts[0], hosts[1]
	printed := func(out, pattern string) string {
		t.Helper()
		match := regexp.MustCompile(pattern).FindStringSubmatch(out)
		if match == nil {
			t.Fatalf("no %#q in:\n%s", pattern, out)
		}
		return match[1]
	}

	systemd.RetryScript(first, etcdctlAsRoot+"put /city Heidelberg")
	first.Shell("elastic-etcd snapshot save")
	for _, m := range hosts[1:] {
		f.Shell(m, "elastic-etcd repair --for-restore --yes", "0", "member.removed-")
		f.Shell(m, "systemctl is-active etcd", "3")
		f.Shell(m, "elastic-etcd repair --for-restore --yes", "0", "member.removed-")
	}

	// An etcdutl that kills its caller interrupts the restore after the old data is archived.
	first.Shell(`systemctl stop etcd; touch /root/interrupt
		printf '#!/bin/sh\ncase "$*" in *--data-dir*) rm /root/interrupt && kill -9 $PPID && exit;; esac\nexec etcdutl "$@"\n' >/root/etcdutl
		chmod +x /root/etcdutl`)
	_, _ = first.Try("sh", "-c", "cd /var/backups && elastic-etcd restore --yes --etcdutl=/root/etcdutl etcd")

	status, _ := first.Try("elastic-etcd", "status")
	complete := printed(status, `complete it:\s+(.*)`)
	if !regexp.MustCompile(` --timeline=\w+ --at=\d+ /var/backups/etcd\b`).MatchString(complete) {
		t.Fatalf("the line does not name the chosen data: %s", complete)
	}
	out := first.Shell("(" + complete + ") 2>&1")
	prepare := printed(out, `(elastic-etcd repair --for-restore.*)`)
	join := printed(out, `(elastic-etcd repair --join.*)`)

	id := printed(join, `--join=(\w+)=`)
	f.Shell(second, strings.Replace(join, id, "1234", 1), "78", id)
	for _, m := range hosts[1:] {
		f.Shell(m, prepare+" && "+join, "0")
	}
	awaitThreeHealthy(hosts...)

	f.Shell(second, prepare, "0", "is kept")
	f.Shell(second, etcdctlAsRoot+"get /city", "0", "Heidelberg")
}
