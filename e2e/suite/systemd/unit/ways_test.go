package unit

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// way is one place for the settings of a host.
type way struct {
	name string
	// script configures the host. It finds the settings in $FLAGS and in the file /root/variables.
	script      string
	differences map[string]string // from a host of setup, in the terms of observations
}

// ofHook is the one difference that has to remain. A hook writes nothing to /etc, so it enables the timers at each boot.
var ofHook = map[string]string{"enabled": "enabled-runtime enabled-runtime"}

const ownDropIn = "/etc/systemd/system/etcd.service.d/own.conf"

var ways = []way{
	{name: "setup", script: "elastic-etcd setup --no-block $FLAGS"},
	// A file runs nothing by itself. So its author also installs and enables the units, as the Ignition files do.
	{name: "file", script: `install -D -m 644 variables /etc/elastic-etcd/elastic-etcd.conf
		echo ELASTIC_ETCD_SNAPSHOT_EVERY=auto >>/etc/elastic-etcd/elastic-etcd.conf
		if ! systemctl cat elastic-etcd-maintain; then
			cp units/* /etc/systemd/system
			mkdir -p /etc/systemd/system-generators
			ln -s /usr/bin/elastic-etcd /etc/systemd/system-generators/elastic-etcd-generator
		fi
		systemctl enable --now elastic-etcd-maintain.timer elastic-etcd-snapshot.timer`},
	{name: "hook", differences: ofHook, script: `echo "ExecStartPre=+/usr/bin/elastic-etcd apply $FLAGS" >>` + ownDropIn},
	{name: "script", differences: ofHook, script: `printf '#!/bin/sh\nset -a\n. /root/variables\nelastic-etcd apply\n' >/etc/join
		chmod +x /etc/join
		echo ExecStartPre=+/etc/join >>` + ownDropIn},
	{name: "oneshot", differences: ofHook, script: `
		printf '[Service]\nType=oneshot\nExecStart=/usr/bin/elastic-etcd apply --retry %s\n' "$FLAGS" >/etc/systemd/system/join.service
		printf '[Unit]\nRequires=join.service\nAfter=join.service\n' >>` + ownDropIn},
}

// observations are the scripts whose output must not depend on the way.
var observations = map[string]string{
	"etcd's settings": `tr '\0' '\n' </proc/$(systemctl show -P MainPID etcd)/environ | grep ^ETCD_ | grep -v _TOKEN= | sort`,
	"decisions":       `journalctl --quiet | grep -c "wrote .*99-elastic"`,
	"priority":        "systemctl show -P CPUWeight etcd",
	"auth":            `eval "$(elastic-etcd client env)"; etcdctl --user=nobody:wrong get key 2>&1 | grep -om1 'authentication failed'`,
	"timers":          "systemctl list-units --plain --no-legend --state=active 'elastic-etcd*.timer' '*wake*' | cut -d' ' -f1",
	"enabled":         "systemctl is-enabled elastic-etcd-maintain.timer elastic-etcd-snapshot.timer",
	"failed units":    "systemctl list-units --plain --no-legend --failed '*etcd*'",
	"config show":     `elastic-etcd config show -o json | grep '"value"'`,
	"status":          `elastic-etcd status | grep -oE '^(Backup|Restorable( +no restore window)?)|\([a-z-]+\)$'; elastic-etcd status >/dev/null; echo $?`,
	"doctor":          `elastic-etcd doctor -o json | sed -n '/"risks"/,$p' | grep '"code"' | grep -v slow | sort`,
}

// TestSystemdWaysAgree gives the same settings to a host in each way, with the package and with only the binary.
func TestSystemdWaysAgree(t *testing.T) {
	need.Programs(t, "a client", "etcdctl")
	f := systemd.NewFleet(t, "/")

	var ofSetup map[string]string
	for _, hasPackage := range []bool{true, false} {
		var hosts []*machine.Machine
		for _, w := range ways {
			hosts = append(hosts, w.boot(f, hasPackage))
		}

		var observed []map[string]string
		for _, m := range hosts {
			awaitSnapshots(m, "/srv/backups")
			observed = append(observed, observe(m)) // first, because a new host name also makes a restart due
			makeRenewalDue(m)
		}

		for i, m := range hosts {
			awaitRenewal(m)
			got := observed[i]
			m.Destroy()
			if ofSetup == nil {
				ofSetup = got
				t.Logf("a host of setup has %q", got)
			}

			want := maps.Clone(ofSetup)
			maps.Copy(want, ways[i].differences)
			for what := range observations {
				if got[what] != want[what] {
					t.Errorf("%s, package %t, %s:\n got %s\nwant %s", ways[i].name, hasPackage, what, got[what], want[what])
				}
			}
		}
	}

	f.WantContains(ofSetup["etcd's settings"], "ETCD_AUTO_COMPACTION_RETENTION=2h")
	f.WantContains(ofSetup["auth"], "authentication failed")
}

// boot starts a cluster of one. Its snapshots are outside of what the sandboxes allow by default.
func (w way) boot(f *systemd.Fleet, hasPackage bool) *machine.Machine {
	m := installBinaries(f)
	m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
	m.Write(ownDropIn, "[Service]\n", 0o644)
	m.Write("/etc/elastic-etcd/elastic-etcd.conf.d/dir.conf", "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups\n", 0o644)

	dir := "/root/units/"
	if hasPackage {
		dir = "/usr/lib/systemd/system/"
		m.Link("/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator")
	}
	units, _ := filepath.Glob(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-*"))
	for _, unit := range units {
		m.Copy(unit, dir+filepath.Base(unit))
	}

	var flags, variables string
	for flag, value := range map[string]string{
		"secret-file": "/etc/db.secret", "discovery": f.NewToken(1), "dead-after": "1s",
		"auto-compaction": "2h", "priority": "yes", "snapshot-budget": "1GB",
	} {
		flags += fmt.Sprintf(" --%s=%s", flag, value)
		variables += fmt.Sprintf("%s=%s\n", environ.OfFlag(flag), value)
	}
	m.Write("/root/variables", variables, 0o644)

	m.Boot()
	m.Shell(createSecret)
	m.Run("env", "--chdir=/root", "FLAGS="+flags, "sh", "-ec", w.script+"\nsystemctl daemon-reload; systemctl enable --now --no-block etcd")
	return m
}

func observe(m *machine.Machine) map[string]string {
	anonymous := strings.NewReplacer(m.Addr, "ADDRESS", m.Name, "NAME")
	seen := map[string]string{}
	for what, script := range observations {
		out, _ := m.Try("sh", "-c", script) // the output shows a failure
		seen[what] = anonymous.Replace(strings.Join(strings.Fields(out), " "))
	}
	return seen
}
