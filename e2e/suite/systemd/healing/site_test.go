package healing

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

const (
	etcdVersion = "3.6" // has the defect txn-diverges
	clientAddr  = "10.0.0.253"
	maintenance = "elastic-etcd-maintain.service"

	key = "/app/key"
)

// site is a cluster of booted hosts, with a client of each member.
type site struct {
	*systemd.GuideFleet
	minor   string // of etcd, for setUp
	clients map[*machine.Machine]*clientv3.Client
}

// newSite boots no host yet.
func newSite(t *testing.T) *site {
	return &site{GuideFleet: systemd.NewGuideFleet(t), minor: etcdVersion, clients: map[*machine.Machine]*clientv3.Client{}}
}

// setUp creates the cluster of the guide, with more lines in its configuration. Its timers never elapse.
func (s *site) setUp(settings ...string) *site { return s.bootHosts(3, settings...).bootstrap() }

func (s *site) bootHosts(count int, settings ...string) *site {
	for range count {
		m := s.BootHost(s.minor)
		systemd.PutFile(m, systemd.ConfigFile+".d/test.conf", strings.Join(settings, "\n")+"\n")
		s.Hosts = append(s.Hosts, m)
	}
	return s
}

func (s *site) bootstrap() *site {
	var addresses []string
	for _, m := range s.Hosts {
		addresses = append(addresses, m.Addr)
	}
	for _, m := range s.Hosts {
		m.Shell("elastic-etcd setup --secret-file /root/etcd.secret --new --no-block --hosts " + strings.Join(addresses, ","))
	}

	s.connect()
	s.runTimers()
	for _, m := range s.Hosts {
		m.Run("sync")
	}
	return s
}

// connect creates the clients, which use TLS if the site has a secret. It waits for the cluster, and writes key.
func (s *site) connect() {
	s.Listen(clientAddr, 80) // gives this process an address in the hosts' network
	config := clientv3.Config{
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(s.Dial), grpc.WithConnectParams(systemd.ReconnectSoon)},
	}
	if s.Secret != "" {
		cas, err := secret.ParseFile("the secret", []byte(s.Secret))
		s.must(err)
		config.TLS = cas.ClientTLS(secret.Admin())
	}

	for _, m := range s.Hosts {
		config.Endpoints = []string{m.Addr + ":2379"}
		c, err := clientv3.New(config)
		s.must(err)
		s.clients[m] = c
		s.Cleanup(func() {
			_ = c.Close()
			s.logJournal(m)
		})
	}

	for _, m := range s.Hosts {
		systemd.WaitActive(m)
	}
	s.WantVoters(s.Hosts...)
	// A new cluster has the version 3.0 for some seconds, and so looks like one in an upgrade.
	systemd.RetryScript(s.Hosts[0], `elastic-etcd status -o json | grep '^  "version": "`+s.minor+`"'`)
	s.put(s.Hosts[0], key, "kept")
}

func (s *site) logJournal(m *machine.Machine) {
	if s.Failed() && m.Login() != nil {
		journal, _ := m.Try("journalctl", "--no-pager", "--lines=25", "--identifier=elastic-etcd")
		faillog.Add(s, m.Name, journal)
	}
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// request is a use of one member's client.
type request func(ctx context.Context, c *clientv3.Client) error

func (s *site) try(m *machine.Machine, do request) error {
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	return do(ctx, s.clients[m])
}

// await repeats a request until it succeeds.
func (s *site) await(m *machine.Machine, what string, do request) {
	s.Helper()
	m.WaitFor(what, "etcd.service", func() error { return s.try(m, do) })
}

func (s *site) put(m *machine.Machine, key, value string) (revision int64) {
	s.Helper()
	s.await(m, "a write of "+key, func(ctx context.Context, c *clientv3.Client) error {
		res, err := c.Put(ctx, key, value)
		if err == nil {
			revision = res.Header.Revision
		}
		return err
	})
	return revision
}

// value returns what the member of m has in key.
func (s *site) value(m *machine.Machine, options ...clientv3.OpOption) (value string) {
	s.Helper()
	s.await(m, "a read", func(ctx context.Context, c *clientv3.Client) error {
		res, err := c.Get(ctx, key, options...)
		if err == nil && len(res.Kvs) > 0 {
			value = string(res.Kvs[0].Value)
		}
		return err
	})
	return value
}

func (s *site) wantValue(want string, hosts ...*machine.Machine) {
	s.Helper()
	for _, m := range hosts {
		if got := s.value(m); got != want {
			s.Errorf("%s reads %q, want %q", m.Name, got, want)
		}
	}
}

func (s *site) statusOf(m *machine.Machine) (status *clientv3.StatusResponse) {
	s.Helper()
	s.await(m, "etcd's status", func(ctx context.Context, c *clientv3.Client) (err error) {
		status, err = c.Status(ctx, c.Endpoints()[0])
		return err
	})
	return status
}

func (s *site) memberID(m *machine.Machine) uint64 { return s.statusOf(m).Header.MemberId }

// memberName returns the name of the member of m, which is its address or its hostname.
func (s *site) memberName(m *machine.Machine) string {
	if s.Secret != "" {
		return m.Addr
	}
	return m.Name
}

// memberIDs returns the sorted IDs that the member of m lists.
func (s *site) memberIDs(m *machine.Machine) (ids []uint64) {
	s.Helper()
	s.await(m, "the member list", func(ctx context.Context, c *clientv3.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, member := range list.Members {
			ids = append(ids, member.ID)
		}
		return nil
	})
	slices.Sort(ids)
	return ids
}

// runTimers runs maintain once on each host, in its unit. A run fails for as long as a trouble lasts.
func (s *site) runTimers() {
	for _, m := range s.Hosts {
		_, _ = m.Try("systemctl", "start", maintenance)
	}
}

// runTimersUntil lets the timers run until a trouble is over. The journal of m explains a timeout.
func (s *site) runTimersUntil(m *machine.Machine, what string, check func() error) {
	s.Helper()
	m.WaitFor(what, maintenance, func() error {
		s.runTimers()
		return check()
	})
}

// wantNoRestart runs the timers twice, because one run may act on what the run of another host has recorded.
func (s *site) wantNoRestart(hosts ...*machine.Machine) {
	s.Helper()
	starts := func() (all []string) {
		for _, m := range hosts {
			all = append(all, m.Run("systemctl", "show", "--property=ActiveState,InvocationID", "etcd.service"))
		}
		return all
	}

	before := starts()
	s.runTimers()
	s.runTimers()
	if after := starts(); !slices.Equal(after, before) {
		s.Fatalf("the units of etcd were %q, and are %q", before, after)
	}
}

// finding is a risk in the JSON of status and doctor.
type finding struct {
	Code, Urgency, Text string
	Members             []string
}

// awaitFinding waits until a command on m reports a code with these texts. One run may lack it on a busy machine.
func (s *site) awaitFinding(m *machine.Machine, command, code string, texts ...string) (found finding) {
	s.Helper()
	m.WaitFor(fmt.Sprintf("%s to report %s with %q", command, code, texts), maintenance, func() error {
		out := m.Shell("elastic-etcd " + command + " -o json 2>/dev/null || true")
		var report struct{ Risks []finding }
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			return fmt.Errorf("%w in %q", err, out)
		}

		for _, found = range report.Risks {
			isMissing := func(text string) bool { return !strings.Contains(found.Text, text) }
			if found.Code == code && !slices.ContainsFunc(texts, isMissing) {
				return nil
			}
		}
		return fmt.Errorf("it reports %+v", report.Risks)
	})
	return found
}

// wantReported checks that status, doctor and the metrics of m show an event.
func (s *site) wantReported(m *machine.Machine, code string, texts ...string) {
	s.Helper()
	s.awaitFinding(m, "status", code, texts...)
	s.awaitFinding(m, "doctor", code, texts...)
	systemd.RetryScript(m, `elastic-etcd metrics | grep '^elastic_etcd_risk{.*code="`+code+`".*} 1$'`)
	s.Logf("%s# elastic-etcd status\n%s", m.Name, m.Shell("elastic-etcd status 2>&1 || true"))
}
