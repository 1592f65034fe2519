package readme

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/history"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// patroniSite is a cluster that serves a writing client, and a Patroni with a replica.
type patroniSite struct {
	*systemd.ReadmeFleet
	hosts   []*machine.Machine
	client  *history.Client
	lab     *cluster.Lab
	nodes   []*cluster.Patroni // the primary first
	primary string             // its start time and timeline
	current bool               // Patroni is 4.1.1 or later
	checked float64            // the time up to which the outages have been checked
}

// TestSystemdRolloutsUnderPatroni upgrades Debian 12's etcd to 3.7 with one command, changes the quota and the election
// timeout, replaces a host, restarts all members and rotates the secret. No write may be lost, no two members may be down at
// once, no rolling operation may ask for a pause, and PostgreSQL's primary must keep running.
//
// ELASTIC_ETCD_ENTRIES is the --snapshot-count from 3.5 on. 100000 is the default of 3.5, and takes longer.
func TestSystemdRolloutsUnderPatroni(t *testing.T) { rolloutsUnderPatroni(t, cluster.CurrentPatroni) }

func rolloutsUnderPatroni(t *testing.T, modules string) {
	scenario.NeedPatroni(t)
	s := newPatroniSite(t, modules)
	first := s.hosts[0]

	// Monitoring leaves quorum reads of the v2 API in the log of 3.4, which would crash 3.6.
	first.Shell(`eval "$(elastic-etcd client env)"; curl -fsS --noproxy '*' --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://` + first.Addr + ":2379/health")
	for _, m := range s.hosts {
		m.Shell("echo ETCD_SNAPSHOT_COUNT=" + cmp.Or(os.Getenv("ELASTIC_ETCD_ENTRIES"), "10000") + " >>/etc/default/etcd")
	}

	s.rollout(first, "elastic-etcd upgrade --to 3.7", "0", "keep the package etcd-server")
	for _, m := range s.hosts {
		s.WantEtcdProgram(m, systemd.PackagesDir+"/3.7/etcd")
	}

	s.wantUnharmed(3 * 3)
	s.wantStopsBetweenRenewals()
	s.rollout(first, "elastic-etcd config set --yes quota-backend-bytes=3GB election-timeout=1500ms", "0",
		"in effect on all hosts", "has generation 1")
	s.wantUnharmed(3)
	s.replaceLastHost()
	for _, m := range s.hosts {
		if env := systemd.Environ(m, "etcd.service"); !slices.Contains(env, "ETCD_QUOTA_BACKEND_BYTES=3000000000") || !slices.Contains(env, "ETCD_ELECTION_TIMEOUT=1500") {
			t.Errorf("the etcd of %s lacks the cluster's settings: %q", m.Name, env)
		}
	}

	for range scenario.ByExtent(1, 5) {
		s.rollout(s.hosts[1], "elastic-etcd restart --all", "0")
		s.wantUnharmed(3)
	}

	s.rotate()
	s.wantUnharmed(2 * 3)

	if err := s.client.Check(t.TempDir()); err != nil {
		t.Fatal(err)
	}
}

func newPatroniSite(t *testing.T, modules string) *patroniSite {
	s := &patroniSite{ReadmeFleet: &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t)}, current: modules == cluster.CurrentPatroni}
	s.hosts = bootstrapOn(s.ReadmeFleet, s.withOldEtcd(), s.withOldEtcd(), s.withOldEtcd())
	first := s.hosts[0]
	s.client = startClient(s.ReadmeFleet, first, 4)
	printed := addPatroniClient(s.ReadmeFleet, first, modules)
	lab, primary := patroniBeside(s.ReadmeFleet, first, modules, printed)
	s.lab, s.nodes = lab, []*cluster.Patroni{primary, lab.StartReplica(modules, primary)}
	// On a busy machine, a few logins take longer than the shortest retry_timeout, and the stop of a member does not fit
	// between two renewals unless loop_wait has its default.
	s.patronictl("patronictl -c FILE edit-config --force --set ttl=90 --set retry_timeout=40 --set loop_wait=10 test")
	s.primary = s.awaitReplication()
	wantServed(s.ReadmeFleet, s.client, first)
	s.newOutages()
	return s
}

// withPackages boots a host that has the packages of etcd.
func (s *patroniSite) withPackages() *machine.Machine {
	m := withSecret(s.ReadmeFleet, s.BootWithPackage())
	s.AddEtcdPackages(m, "3.5", "3.6", "3.7")
	s.Cleanup(func() {
		if s.Failed() && m.Login() != nil {
			journal, _ := m.Try("sh", "-c", "journalctl --no-pager --output=short-precise | grep -v 'marked exec\\|Reload\\|Maintenance of\\|Deactivated\\|Consumed\\| etcd\\[' | tail -n 25")
			faillog.Add(s, m.Name, journal)
		}
	})
	return m
}

// withOldEtcd is like withPackages, but also installs Debian 12's etcd-server. If that package was not downloaded, it
// installs Debian 13's package and replaces the binary with etcd 3.4.
func (s *patroniSite) withOldEtcd() *machine.Machine {
	m := s.withPackages()
	built, err := etcds.Binary("3.4")
	if err != nil {
		s.Fatal(err)
	}

	if debs, _ := filepath.Glob(filepath.Join(machine.Root(s, "trixie"), "../../debian/etcd-server_3.4.*.deb")); len(debs) > 0 {
		m.Copy(debs[0], "/root/etcd-server.deb")
		m.Shell("DEBIAN_FRONTEND=noninteractive dpkg --install /var/cache/packages/adduser_*.deb /root/etcd-server.deb")
		return m
	}

	s.Log("Debian 12's own build of etcd is NOT TESTED: .ci/run fetches it")
	m.Shell("systemctl mask etcd; " + systemd.InstallEtcd)
	m.Copy(built, "/usr/bin/etcd")
	m.Shell("systemctl unmask etcd")
	return m
}

var (
	pauseCommand  = regexp.MustCompile(`patronictl -c \S+ pause --wait \w+`)
	resumeCommand = regexp.MustCompile(`systemctl restart patroni.*(patronictl -c \S+ resume --wait \w+)`)
)

// rollout runs a command that restarts members. With an old Patroni, the command must refuse at first. Patroni is then
// paused, and later resumed, with the commands that it prints.
func (s *patroniSite) rollout(on *machine.Machine, line, code string, parts ...string) string {
	s.Helper()
	if s.current {
		out := s.Shell(on, line, code, parts...)
		if strings.Contains(out, "patronictl") {
			s.Error("a current Patroni needs no pause")
		}
		return out
	}

	before := s.invocations()
	asked := s.Shell(on, line, "78", `"/service/test"`)
	if s.invocations() != before {
		s.Fatal("a member has restarted before the pause")
	}

	s.patronictl(pauseCommand.FindString(asked))
	s.waitFor("every node to be paused", func(context.Context) error { return s.nodesHave(`"pause":true`, len(s.nodes)) })

	out := s.Shell(on, line, code, parts...)
	resume := resumeCommand.FindStringSubmatch(out)
	if resume == nil {
		s.Fatal("it does not say how to resume Patroni")
	}

	s.restartPatroni()
	s.patronictl(resume[1])
	return out
}

func (s *patroniSite) invocations() (all string) {
	for _, m := range s.hosts {
		all += systemd.EtcdProperty(m, "InvocationID")
	}
	return all
}

func (s *patroniSite) patronictl(printed string) {
	s.Helper()
	line := regexp.MustCompile(`-c \S+`).ReplaceAllString(printed, "-c "+s.nodes[0].Dir()+"/patroni.yml")
	out, err := s.lab.TryBesidePatroni(s.nodes[0], line)
	if s.Logf("# %s\n%s", line, out); err != nil || printed == "" {
		s.Fatalf("the printed command %q fails: %v", printed, err)
	}
}

// restartPatroni restarts Patroni on all nodes. Patroni must be paused.
func (s *patroniSite) restartPatroni() {
	for _, p := range s.nodes {
		s.lab.RestartPatroni(p)
	}
	for _, p := range s.nodes {
		s.waitFor("Patroni to be back", func(context.Context) error {
			if log := p.Log(); !strings.Contains(log, "PAUSE: no action") {
				return errors.New(log)
			}
			return nil
		})
	}
}

// nodesHave returns an error unless the keys of Patroni's nodes contain text exactly want times.
func (s *patroniSite) nodesHave(text string, want int) error {
	out, err := s.hosts[0].Try("sh", "-c", `eval "$(elastic-etcd client env)"; etcdctl get --prefix /service/test/members/`)
	if err == nil && strings.Count(out, text) != want {
		err = errors.New(out)
	}
	return err
}

func (s *patroniSite) waitFor(what string, check func(context.Context) error) {
	s.Helper()
	s.hosts[0].WaitFor(what, "etcd.service", func() error {
		ctx, cancel := context.WithTimeout(s.Context(), 30*time.Second)
		defer cancel()
		return check(ctx)
	})
}

// awaitReplication waits until the replica has a new write, and returns the start time and timeline of the primary.
func (s *patroniSite) awaitReplication() (primary string) {
	s.Helper()
	s.waitFor("a write", s.nodes[0].TryWrite)
	s.waitFor("the replica to have the write", func(ctx context.Context) (err error) {
		const count = "select count(*) from writes"
		want, failed := s.nodes[0].TryQuery(ctx, count)
		got, err := s.nodes[1].TryQuery(ctx, count+" where pg_is_in_recovery()")
		if err = errors.Join(failed, err); err != nil || got != want {
			return fmt.Errorf("it has %s of %s: %v", got, want, err)
		}
		primary, err = s.nodes[0].TryQuery(ctx, "select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)")
		return err
	})

	return primary
}

// wantUnharmed checks that the applications still work, and that members have stopped this many times since the last
// call, one at a time.
func (s *patroniSite) wantUnharmed(stops int) {
	s.Helper()
	s.WantVoters(s.hosts...)
	wantServed(s.ReadmeFleet, s.client, s.hosts[0])
	s.waitFor("no node to be paused", func(context.Context) error { return s.nodesHave(`"pause":true`, 0) })
	wantLeader(s.ReadmeFleet, s.nodes[0], s.hosts[0])
	if now := s.awaitReplication(); now != s.primary {
		s.Fatalf("the primary's start time and timeline were %s, and are %s:\n%s", s.primary, now, s.nodes[0].Log())
	}

	all := s.newOutages()
	for i := 1; i < len(all); i++ {
		if all[i].from < all[i-1].to {
			s.Errorf("two members were down at once: %v and %v", all[i-1], all[i])
		}
	}

	if len(all) != stops {
		s.Errorf("want %d stops of members, got %v", stops, all)
	}
}

// wantStopsBetweenRenewals checks that each host has waited for a renewal of the leader key before it stopped etcd 3.4,
// which has the defect stop-fails-requests. An old Patroni was paused instead.
func (s *patroniSite) wantStopsBetweenRenewals() {
	s.Helper()
	for _, m := range s.hosts {
		journal := m.Run("journalctl", "--no-pager", "--identifier=elastic-etcd")
		if waited := strings.Contains(journal, "waiting for Patroni to renew"); waited != s.current {
			s.Errorf("%s has waited for Patroni: %t, want %t", m.Name, waited, s.current)
		}
		if strings.Contains(journal, "saw no renewal") {
			s.Errorf("%s has seen no renewal", m.Name)
		}
	}
}

// downtime is a time in which a member was down, in seconds since 1970.
type downtime struct {
	host     string
	from, to float64
}

// newOutages reads from systemd's journals when etcd has been down since the last call. The result is sorted by time.
func (s *patroniSite) newOutages() (all []downtime) {
	s.Helper()
	for _, m := range s.hosts {
		down := downtime{host: m.Name}
		for line := range strings.Lines(m.Run("journalctl", "--no-pager", "--output=short-unix", "UNIT=etcd.service")) {
			stamp, _, _ := strings.Cut(line, " ")
			at, _ := strconv.ParseFloat(stamp, 64)
			ends := strings.Contains(line, ": Stopping ") || strings.Contains(line, "Main process exited")
			switch {
			case at < s.checked:
			case ends && down.from == 0:
				down.from = at
			case strings.Contains(line, ": Started ") && down.from != 0:
				down.to = at
				all, down = append(all, down), downtime{host: m.Name}
			}
		}
	}

	s.checked = float64(time.Now().UnixMicro()) / 1e6
	slices.SortFunc(all, func(a, b downtime) int { return cmp.Compare(a.from, b.from) })
	return all
}

// replaceLastHost lets a host without a distribution's etcd join with the README's setup command. An old Patroni must
// be configured with the new address, and is paused while it may lose the member that it is connected to.
func (s *patroniSite) replaceLastHost() {
	s.Helper()
	lost, fresh := s.hosts[2], s.withPackages()
	if !s.current {
		s.patronictl("patronictl -c FILE pause --wait test")
	}

	lost.PowerOff()
	s.Shell(fresh, later(s.ReadmeFleet), "0", "etcd serves")
	s.hosts[2] = fresh
	s.WantVoters(s.hosts...)
	s.WantEtcdProgram(fresh, systemd.PackagesDir+"/3.7/etcd")
	if !s.current {
		for _, p := range s.nodes {
			s.lab.ReloadPatroni(p, lost.Addr+":", fresh.Addr+":")
		}
		s.restartPatroni()
		s.patronictl("patronictl -c FILE resume --wait test")
	}

	s.newOutages()
}

// rotate rotates the secret, and gives both applications their new files whenever the command asks for that.
func (s *patroniSite) rotate() {
	s.Helper()
	const file = "/etc/elastic-etcd/secret"
	first := s.hosts[0]
	next := strings.TrimSpace(first.Shell("elastic-etcd secret new 2>/dev/null"))
	for _, m := range s.hosts {
		m.Shell("echo " + next + " >>" + file)
	}

	renew := func() {
		s.Shell(first, "elastic-etcd client renew patroni --out /etc/patroni/etcd && elastic-etcd client renew app --out app", "0")
		copyPatroniFiles(s.ReadmeFleet, first, s.nodes[0].Dir())
		loadAppTLS(s.ReadmeFleet, first)
	}

	s.rollout(first, "elastic-etcd secret rotate", "78", "client renew patroni", "--clients-have=both-cas")
	renew()
	s.Shell(first, "elastic-etcd secret rotate --clients-have=both-cas", "78", "client renew patroni", "--clients-have=new-certificates")
	renew()
	s.rollout(first, "elastic-etcd secret rotate --clients-have=new-certificates", "0", "The rotation is finished")
	for _, m := range s.hosts {
		if strings.TrimSpace(m.Run("cat", file)) != next {
			s.Errorf("the secret file of %s does not have the new secret alone", m.Name)
		}
	}
}
