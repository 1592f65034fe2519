package adopt

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdAdoptUnderPatroni adopts clusters of three hosts that serve a current Patroni, with one command on each host.
// It then changes a setting, upgrades etcd, and gets a deleted key back. PostgreSQL's primary must keep running, and neither
// Patroni's settings nor the operator's files may change.
func TestSystemdAdoptUnderPatroni(t *testing.T) {
	scenario.NeedPatroni(t)
	need.Programs(t, "a client with its own settings", "etcdctl")
	slots.Parallel(t)
	for _, tc := range []struct{ shape, upgradeTo string }{
		{"autobase", "3.6"},
		{"pigsty", "3.7"},
	} {
		t.Run(tc.shape, func(t *testing.T) { // one at a time, because their machines take processor time from all other tests
			c := newShapedCluster(t, shapes[slices.IndexFunc(shapes, func(s shape) bool { return s.name == tc.shape })], tc.upgradeTo)
			c.startPatroni()
			written := c.write("put /app/key kept")
			before := c.invariants()
			for _, step := range []func(){c.adopt, c.changeSetting, func() { c.upgrade(tc.upgradeTo) }, func() { c.restoreKey(written) }} {
				step()
				c.awaitPatroni()
				if after := c.invariants(); after != before {
					t.Fatalf("before the adoption:\n%s\nnow:\n%s", before, after)
				}
			}
		})
	}
}

// rootLogin is root with its password, as a word of a shell command.
const rootLogin = `root:"$(cat /etc/etcd/etcd.pass)"`

// shapedCluster is a cluster whose three hosts have the same shape. Its commands run on the first host.
type shapedCluster struct {
	*systemd.Fleet
	shape   shape
	lab     *cluster.Lab
	hosts   []*shapedHost
	first   *machine.Machine
	patroni *cluster.Patroni
}

// newShapedCluster returns a running cluster. elastic-etcd and its package of this minor version of etcd are installed, and not
// configured.
func newShapedCluster(t *testing.T, s shape, minor string) *shapedCluster {
	c := &shapedCluster{Fleet: &systemd.Fleet{T: t, Site: machine.New(t, "/")}, shape: s, lab: cluster.New(t)}
	c.lab.Secure()
	machines := []*machine.Machine{c.Machine(), c.Machine(), c.Machine()}
	c.first = machines[0]
	installTimersAndSecret(machines...)
	var founders []string
	for _, m := range machines {
		s.member = m.Name
		c.hosts = append(c.hosts, &shapedHost{T: t, shape: s, site: c.Site, lab: c.lab, m: m})
		founders = append(founders, m.Name+"="+s.url(m.Addr, 2380))
		c.AddEtcdPackages(m, minor)
		for name, text := range c.clientFiles() {
			m.Write("/root/"+name, text, 0o600)
		}
	}

	for _, h := range c.hosts {
		h.install(strings.Join(founders, ","))
	}

	for _, m := range machines {
		m.Run("systemctl", "enable", "--now", "--no-block", s.unit)
	}

	for _, m := range machines {
		systemd.WaitActive(m)
	}

	if s.auth { // like Pigsty, which gives each Patroni cluster a user that can access only its keys
		for _, args := range []string{
			"user add patroni:secret", "role add patroni", "role grant-permission patroni --prefix readwrite /service/test/",
			"user grant-role patroni patroni", "user add " + rootLogin, "auth enable",
		} {
			c.Shell(c.first, c.anonymousEtcdctl(c.first)+args, "0")
		}
	}

	return c
}

// clientFiles returns the content of a client's TLS files, by name.
func (c *shapedCluster) clientFiles() map[string]string {
	certs, files := c.lab.ClientCerts(), map[string]string{}
	for name, path := range map[string]string{"ca.crt": certs.CA, "client.crt": certs.Cert, "client.key": certs.Key} {
		text, err := os.ReadFile(path)
		if err != nil {
			c.Fatal(err)
		}
		files[name] = string(text)
	}
	return files
}

func (c *shapedCluster) anonymousEtcdctl(m *machine.Machine) string {
	return "etcdctl --dial-timeout=30s --command-timeout=30s --endpoints=" + c.shape.url(m.Addr, 2379) +
		" --cacert=/root/ca.crt --cert=/root/client.crt --key=/root/client.key "
}

// etcdctl returns the command with which the operator has reached a host since before the adoption.
func (c *shapedCluster) etcdctl(m *machine.Machine) string {
	if c.shape.auth {
		return c.anonymousEtcdctl(m) + "--user=" + rootLogin + " "
	}
	return c.anonymousEtcdctl(m)
}

// startPatroni starts a primary beside the first host, with Patroni's default ttl and retry_timeout.
func (c *shapedCluster) startPatroni() {
	c.lab.PatroniWrapper = c.first.InNetwork()
	c.patroni = c.lab.StartPatroniWith(cluster.CurrentPatroni, func(dir string) string {
		section := "etcd3:\n  hosts:\n"
		for _, h := range c.hosts {
			section += "  - " + h.m.Addr + ":2379\n"
		}

		section += fmt.Sprintf("  protocol: https\n  cacert: %[1]s/ca.crt\n  cert: %[1]s/client.crt\n  key: %[1]s/client.key\n", dir)
		for name, text := range c.clientFiles() {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				c.Fatal(err)
			}
		}

		if c.shape.auth {
			section += "  username: patroni\n  password: secret\n"
		}

		return section
	})

	c.Cleanup(func() {
		if c.Failed() {
			faillog.Add(c, "Patroni", regexp.MustCompile(`.*no action.*\n`).ReplaceAllString(c.patroni.Log(), ""))
		}
	})

	c.awaitPatroni()
	c.write(`put /service/test/config '{"ttl":30,"retry_timeout":10,"loop_wait":2}'`)
	c.awaitPatroni() // a new TTL needs a new lease
}

// awaitPatroni waits until Patroni has renewed its leader key three more times, and PostgreSQL accepts a write.
func (c *shapedCluster) awaitPatroni() {
	c.Helper()
	renewals := func() int { return strings.Count(c.patroni.Log(), "the leader with the lock") }
	want := renewals() + 3
	c.first.WaitFor("Patroni to renew its leader key", c.shape.unit, func() error {
		if renewals() < want {
			return errors.New("it has not logged that")
		}
		return c.patroni.TryWrite(c.Context())
	})
}

// invariants describes what elastic-etcd must not change. A demotion restarts PostgreSQL, a promotion begins a timeline, a
// leader key that has expired gets a new revision, and a pause changes the revision of Patroni's dynamic configuration.
func (c *shapedCluster) invariants() string {
	c.Helper()
	primary, err := c.patroni.TryQuery(c.Context(), "select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)")
	if err != nil {
		c.Fatal(err)
	}

	all := "PostgreSQL's start time and timeline: " + primary + "\n"
	for _, key := range []string{"/service/test/leader", "/service/test/config"} {
		all += c.first.Shell(c.etcdctl(c.first) + "get --write-out=fields " + key + ` | grep -E '^"(Key|ModRevision|Value)"'`)
	}

	all += c.first.Shell(c.etcdctl(c.first) + "member list")
	for _, h := range c.hosts {
		all += h.fingerprint()
	}

	return all
}

func (c *shapedCluster) adopt() {
	for _, h := range c.hosts {
		before := h.etcdPID()
		c.Shell(h.m, adoptAll+" "+c.shape.adoptFlags, "0")
		if h.etcdPID() != before {
			c.Errorf("adopt has restarted the etcd of %s", h.m.Name)
		}
	}
	systemd.RetryScript(c.first, "systemctl is-active elastic-etcd-frequent.timer")
}

// changeSetting raises the limit of operations in a transaction, and checks that each member accepts one that was too long.
func (c *shapedCluster) changeSetting() {
	const long = `{ echo; yes get none | head -n 129; echo; echo; } | `
	c.Shell(c.first, long+c.etcdctl(c.first)+"txn", "1", "too many operations")
	c.Shell(c.first, "elastic-etcd config set --yes ETCD_MAX_TXN_OPS=200", "0")
	for _, h := range c.hosts {
		c.Shell(h.m, long+c.etcdctl(h.m)+"txn | uniq", "0", "SUCCESS")
	}
}

func (c *shapedCluster) upgrade(minor string) {
	c.Shell(c.first, "elastic-etcd upgrade --to="+minor, "0")
	for _, h := range c.hosts {
		c.Shell(h.m, c.etcdctl(h.m)+"endpoint status", "0", ", "+minor+".")
	}
}

// write runs etcdctl with these arguments, and returns the cluster's revision.
func (c *shapedCluster) write(args string) string {
	c.Helper()
	out := c.Shell(c.first, c.etcdctl(c.first)+"--write-out=json "+args, "0")
	return regexp.MustCompile(`"revision":(\d+)`).FindStringSubmatch(out)[1]
}

// restoreKey deletes the key of a revision, and gets it back from a snapshot, because etcd has compacted that revision.
func (c *shapedCluster) restoreKey(revision string) {
	systemd.RetryScript(c.first, "ls /var/backups/etcd/frequent/*.zst")
	c.Shell(c.first, c.etcdctl(c.first)+"compact "+c.write("del /app/key"), "0")
	c.Shell(c.first, "elastic-etcd restore --keys=/app/ --yes --at="+revision, "0", "read from a snapshot")
	for _, h := range c.hosts {
		c.Shell(h.m, c.etcdctl(h.m)+"get /app/key", "0", "kept")
	}
}
