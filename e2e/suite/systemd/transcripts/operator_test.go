package transcripts

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/terminal"
)

// asAdmin lets the rest of a script use etcdctl.
const asAdmin = `eval "$(elastic-etcd client env)"; export ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s; `

// saveFrequent is the command of elastic-etcd-frequent.timer, with the shortest interval.
const saveFrequent = "elastic-etcd snapshot save --frequent --snapshot-every=10s"

// operator types commands, on the first host unless a method takes another one.
type operator struct {
	*systemd.ReadmeFleet
	hosts       []*machine.Machine // those whose etcd runs
	transcripts map[view]*transcript
	picture     terminal.Stream
}

func newOperator(t *testing.T) *operator {
	o := &operator{ReadmeFleet: &systemd.ReadmeFleet{Fleet: systemd.NewDebianFleet(t)}}
	o.Subnet = "10.0.0." // as in the guide
	return o
}

// chapter runs commands that have their own files in testdata.
func (o *operator) chapter(name string, commands func()) {
	o.transcripts = map[view]*transcript{}
	for _, v := range views {
		o.transcripts[v] = openTranscript(o.T, name, v)
	}

	commands()
	for _, tr := range o.transcripts {
		tr.close(o.T)
	}
}

// read runs a command that changes nothing, in each view, and returns what the narrow terminal has shown. It repeats the
// command until the output matches, because a member can lag for a moment on a busy machine.
func (o *operator) read(command string) terminal.Stream {
	o.Helper()
	streams := map[view]terminal.Stream{}
	for _, v := range views {
		streams[v] = o.readIn(v, command)
	}
	return streams[narrow]
}

func (o *operator) readIn(v view, command string) (stream terminal.Stream) {
	o.Helper()
	tr := o.transcripts[v]
	var run page.Run
	if *update { // only an output that repeats is recorded
		run, _ = v.run(o.T, o.hosts[0], command)
	}

	o.hosts[0].WaitFor("the recorded output", "etcd.service", func() error {
		previous := run
		run, stream = v.run(o.T, o.hosts[0], command)
		if *update && !isSame(previous.String(), run.String()) {
			return errors.New("the output is still changing")
		}

		err := tr.compare(run, isSame)
		if err != nil {
			o.chooseLeader() // there may have been an election
		}
		return err
	})

	tr.got = append(tr.got, run)
	return stream
}

// askDoctor checks only the width and one finding, because doctor rightly reports each stall of a busy machine.
func (o *operator) askDoctor(finding string) {
	o.Helper()
	for _, v := range views {
		o.hosts[0].WaitFor("the finding "+finding, "etcd.service", func() error {
			if run, _ := v.run(o.T, o.hosts[0], "elastic-etcd doctor"); !strings.Contains(page.Mask(run.Output), finding) {
				return errors.New(run.Output)
			}
			return nil
		})
	}
}

// change runs a command once, at the narrow terminal.
func (o *operator) change(command string) terminal.Stream {
	o.Helper()
	return o.changeOn(o.hosts[0], narrow, command)
}

// changeOn runs a command once. On a busy machine it may print more than was recorded, such as a warning.
func (o *operator) changeOn(m *machine.Machine, v view, command string) terminal.Stream {
	o.Helper()
	tr := o.transcripts[v]
	run, stream := v.run(o.T, m, command)
	if err := tr.compare(run, isContained); err != nil {
		o.Error(err)
	}

	tr.got = append(tr.got, run)
	return stream
}

// bootHost boots a host with the secret and these packages of etcd. Its timers never elapse, because they would change
// the cluster at moments that depend on the speed of the test.
func (o *operator) bootHost(minors ...string) *machine.Machine {
	m := o.BootWithIdleTimer()
	for _, timer := range []string{"frequent", "snapshot"} {
		systemd.PutFile(m, "/etc/systemd/system/elastic-etcd-"+timer+".timer.d/idle.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=1d\n")
	}

	o.AddEtcdPackages(m, minors...)

	if o.Secret == "" {
		o.Secret = m.Run("elastic-etcd", "secret", "new")
	}

	systemd.PutFile(m, "/root/etcd.secret", o.Secret)
	m.Run("chmod", "600", "/root/etcd.secret")
	return m
}

// maintain does on each host what the timers would.
func (o *operator) maintain() {
	for _, m := range o.hosts {
		systemd.RetryScript(m, "systemctl start elastic-etcd-maintain.service")
		systemd.RetryScript(m, saveFrequent)
		systemd.RetryScript(m, "! systemctl list-jobs | grep elastic-etcd")
	}
}

// settle waits until all members are healthy, and have the usual leader.
func (o *operator) settle() {
	o.WantVoters(o.hosts...)
	o.chooseLeader()
}

// startSaving stands in for the idle timer. After a pause of two minutes, which any command can take on a busy machine,
// status would rightly show a gap in the snapshots.
func (o *operator) startSaving() {
	for _, m := range o.hosts {
		m.Run("systemd-run", "--unit=saving", "sh", "-c", "while sleep 20; do "+saveFrequent+"; done")
	}
}

// stopSaving keeps failed snapshots out of the reports on a cluster that has no quorum.
func (o *operator) stopSaving() {
	o.hosts[0].Run("systemctl", "stop", "saving")
}

// chooseLeader makes the second host the leader, if it still runs.
func (o *operator) chooseLeader() {
	if len(o.hosts) < 2 {
		return
	}

	var endpoints []string
	for _, m := range o.hosts {
		endpoints = append(endpoints, "https://"+m.Addr+":2379")
	}
	systemd.RetryScript(o.hosts[0], asAdmin+`export ETCDCTL_ENDPOINTS=`+strings.Join(endpoints, ",")+`
		etcdctl move-leader $(etcdctl member list | grep -F //10.0.0.2: | cut -d, -f1)`)
}
