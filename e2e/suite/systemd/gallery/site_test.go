package gallery

import (
	"slices"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

const (
	setup       = "elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3"
	etcdVersion = "3.6"
)

// site is the cluster that some troubles share. Its Hosts are those that must be healthy voters when a trouble is over.
type site struct {
	*systemd.GuideFleet
	there []*machine.Machine // see deed

	isServing   bool // the last trouble is over
	isUnchecked bool // the binary may print anything
}

func newSite(t *testing.T, prepare func(s *site)) *site {
	s := &site{GuideFleet: systemd.NewGuideFleet(t)}
	prepare(s)
	return s
}

// setUp creates the cluster of the guide.
func (s *site) setUp() { s.setUpWith(func(*machine.Machine) {}) }

// setUpWith is like setUp, and first prepares each booted host.
func (s *site) setUpWith(prepare func(m *machine.Machine)) {
	for range 3 {
		m := s.BootHost(etcdVersion)
		prepare(m)
		s.Hosts = append(s.Hosts, m)
	}

	var typing sync.WaitGroup
	for _, m := range s.Hosts {
		typing.Go(func() {
			if _, err := m.Try("sh", "-c", "cd /root && "+setup+" --new"); err != nil {
				s.Error(err)
			}
		})
	}

	typing.Wait()
	if s.Failed() {
		s.FailNow()
	}
}

// types runs a command at a terminal of 80 columns, and answers its question with yes.
func (s *site) types(m *machine.Machine, command string) page.Run {
	s.Helper()
	if s.isUnchecked {
		run, _ := transcript.Narrow.Capture(s.T, m, command)
		return run
	}
	run, _ := transcript.Narrow.Run(s.T, m, command)
	return run
}

// lose destroys hosts for good.
func (s *site) lose(hosts ...*machine.Machine) {
	for _, m := range hosts {
		m.Vanish()
		m.Destroy()
	}
	isLost := func(m *machine.Machine) bool { return slices.Contains(hosts, m) }
	s.Hosts = slices.DeleteFunc(slices.Clone(s.Hosts), isLost)
}

// addHost boots a host that has the secret as /root/etcd.secret. The commands of the current step run there.
func (s *site) addHost() {
	m := s.BootHost(etcdVersion)
	s.Hosts, s.there = append(s.Hosts, m), append(s.there, m)
}

// wantWrite lets a client write through each member.
func (s *site) wantWrite() {
	for _, m := range s.Hosts {
		s.writeOn(m)
	}
}

func (s *site) writeOn(m *machine.Machine) {
	systemd.RetryScript(m, systemd.AsAdmin+"ETCDCTL_ENDPOINTS=https://"+m.Addr+":2379 etcdctl put /app/city Berlin")
}

func isOff(m *machine.Machine) bool { return m.Login() == nil }
