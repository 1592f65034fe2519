package gallery

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	patroniFile = "/etc/patroni/15-main.yml"
	patroniUnit = "patroni@15-main"
	patronictl  = "patronictl -c " + patroniFile
)

func TestGalleryPatroni(t *testing.T) {
	need.Programs(t, "Debian 12's Patroni", "pg_createconfig_patroni", "/usr/lib/postgresql/15/bin/postgres")
	showOn(t, (*site).setUpWithPatroni, rejectedClient(), oldPatroni())
}

// setUpWithPatroni boots this machine's root, which has Patroni. The first host runs the primary, and the second one a
// replica.
func (s *site) setUpWithPatroni() {
	s.Site = machine.New(s.T, "/")
	s.Subnet = "10.0.0."
	s.setUp()
	s.installPatroni()

	for _, m := range s.Hosts[:2] {
		m.Run("systemctl", "start", patroniUnit)
		m.WaitFor("PostgreSQL", patroniUnit, func() error {
			_, err := m.Try("sh", "-c", asPostgres("select 1"))
			return err
		})
	}
	s.awaitNodes()
}

// awaitNodes asks each node itself too, because its key outlasts a restart.
func (s *site) awaitNodes() {
	for _, m := range s.Hosts[:2] {
		systemd.RetryScript(m, "curl -fsS --noproxy '*' http://"+m.Addr+":8008/health")
	}
	systemd.RetryScript(s.Hosts[0], "test $("+patronictl+" list | grep -c running) = 2")
}

// installPatroni follows the guide for Debian 12.
func (s *site) installPatroni() {
	first := s.Hosts[0]
	printed := first.Shell("elastic-etcd client add patroni --prefix /postgresql-common/ --out /etc/patroni/etcd")
	_, section, _ := strings.Cut(printed, "\netcd3:")
	section, _, _ = strings.Cut(section, "\n\n")
	files := first.Shell("tar -C /etc/patroni -c etcd | base64")

	for _, m := range s.Hosts[:2] {
		m.Run("sh", "-ec", `cd /etc/patroni; echo "$0" | base64 -d | tar -x; chown -R postgres etcd`, files)
		systemd.PutFile(m, "/etc/patroni/dcs.yml", "SECTION\n") // the script fails on the slashes of the real one
		m.Shell("pg_dropcluster --stop 15 main || true")
		m.Shell("pg_createconfig_patroni --hostip=" + m.Addr + " --network=10.0.0.0/24 15 main")
		generated := strings.Replace(m.Run("cat", patroniFile), "SECTION", "etcd3:"+section, 1)
		m.Run("sh", "-c", `printf '%s\n' "$1" >"$0"`, patroniFile, generated)
	}
}

func asPostgres(query string) string {
	return `cd /; setpriv --reuid=postgres psql -U postgres -Atc "` + query + `"`
}

// primary returns what a demotion or a failover would change.
func (s *site) primary() string {
	out, _ := s.Hosts[0].Try("sh", "-c", asPostgres("select pg_postmaster_start_time(), pg_is_in_recovery()"))
	return out
}

// isStillPrimary lets Patroni renew its leader key once more, and then writes to PostgreSQL.
func (s *site) isStillPrimary(before string) bool {
	m := s.Hosts[0]
	renewals := "$(journalctl -q -u " + patroniUnit + " | grep -c 'INFO: no action.*the leader with the lock')"
	systemd.RetryScript(m, "test "+renewals+" -gt "+strings.TrimSpace(m.Shell("echo "+renewals)))

	if now := s.primary(); now != before {
		s.Fatalf("the primary was %q, and is %q, want no restart and no failover", before, now)
	}
	_, err := m.Try("sh", "-c", asPostgres("create table if not exists writes (); insert into writes default values"))
	return err == nil
}

func oldPatroni() trouble {
	var primary, invocation string
	return trouble{
		name: "old-patroni",
		cause: func(s *site) *machine.Machine {
			primary, invocation = s.primary(), systemd.EtcdProperty(s.Hosts[2], "InvocationID")
			return s.Hosts[0]
		},
		command: "elastic-etcd restart --all",
		deeds: []deed{
			{says: "On each node", do: func(s *site) { s.there = s.Hosts[:2] }},
			{says: "shows the leader", do: (*site).awaitNodes},
		},
		isOver: func(s *site) bool {
			list, err := s.Hosts[0].Try("sh", "-c", patronictl+" list")
			isResumed := err == nil && !strings.Contains(list, "Maintenance mode")
			hasRestarted := systemd.EtcdProperty(s.Hosts[2], "InvocationID") != invocation
			return isResumed && hasRestarted && s.isStillPrimary(primary)
		},
	}
}

func rejectedClient() trouble {
	const check = "elastic-etcd client check " + patroniFile
	return trouble{
		name: "rejected-client",
		cause: func(s *site) *machine.Machine {
			setPassword(s.Hosts[0], "outdated")
			return s.Hosts[0]
		},
		command: check,
		deeds: []deed{{says: "password from /etc/patroni/etcd/password", do: func(s *site) {
			setPassword(s.Hosts[0], "$(cat /etc/patroni/etcd/password)")
		}}},
		isOver: func(s *site) bool {
			_, err := s.Hosts[0].Try("sh", "-c", check)
			return err == nil
		},
	}
}

// setPassword edits the first password in Patroni's file, which is that for etcd.
func setPassword(m *machine.Machine, password string) {
	m.Shell(`sed -i "0,/^  password: .*/s//  password: ` + password + `/" ` + patroniFile)
}
