package recovery

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRestoreKeepsUsers restores two snapshots, one from before auth was enabled and one with a client that was removed
// later. The later users come from the host's old data, and then from the latest backup.
func TestRestoreKeepsUsers(t *testing.T) {
	slots.Parallel(t)
	need.Programs(t, "the clients", "etcdctl")
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(1, version)
			h := hosts[0]
			o := &offsite{SecretGroup: scenario.NewSecretGroup(s, hosts), home: t.TempDir()}
			o.BootAll(scenario.BootstrapReasons, "flags", hosts, "--new")
			o.WaitVoters(1)

			save := func() string {
				return strings.TrimSpace(o.mustRun("elastic-etcd snapshot save --dir=saved 2>/dev/null"))
			}
			beforeAuth := save()
			o.mustRun("elastic-etcd client add app --prefix /app/ --out app")
			withApp := save()
			o.mustRun("elastic-etcd client remove app && elastic-etcd client add later --ignore-defects --prefix /app/ --out later")
			save()

			// wantAccess checks who may read. An empty name is a client without a login.
			wantAccess := func(want ...string) {
				t.Helper()
				var got []string
				for _, name := range []string{"", "app", "later"} {
					login := ""
					if name != "" {
						login = " --user=" + name + ":$(cat " + name + "/password)"
					}
					if _, err := o.try("etcdctl --dial-timeout=30s --command-timeout=30s --cacert=app/ca.pem --cert=app/client.pem --key=app/client-key.pem" +
						" --endpoints=https://" + h.Addr + ":2379 get /app/key" + login); err == nil {
						got = append(got, name)
					}
				}
				if strings.Join(got, ",") != strings.Join(want, ",") {
					t.Errorf("%q may read, want %q", got, want)
				}
			}

			h.Kill()
			o.mustRun("cp " + beforeAuth + " .")
			o.comeBack(hosts, "elastic-etcd restore --yes etcd-*.db") // no later backup is beside this copy
			wantAccess("later")

			o.destroy(hosts)
			o.comeBack(hosts, "elastic-etcd restore 2>said --yes "+withApp)
			o.mustRun(`cat said; grep 'removed: "app"; added: "later"' said`)
			wantAccess("later")

			h.Kill()
			o.comeBack(hosts, "elastic-etcd restore --yes --snapshot-users "+withApp)
			wantAccess("app")
		})
	}
}
