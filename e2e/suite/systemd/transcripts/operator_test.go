package transcripts

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/terminal"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

type view = transcript.View

const (
	narrow = transcript.Narrow
	wide   = transcript.Wide
	pipe   = transcript.Pipe
)

var views = []view{narrow, wide, pipe}

// operator types commands, on the first host unless a method takes another one.
type operator struct {
	*systemd.GuideFleet
	transcripts map[view]*transcript.File
	picture     terminal.Stream
}

func newOperator(t *testing.T) *operator {
	return &operator{GuideFleet: systemd.NewGuideFleet(t)}
}

// chapter runs commands that have their own files in testdata.
func (o *operator) chapter(name string, commands func()) {
	o.transcripts = map[view]*transcript.File{}
	for _, v := range views {
		o.transcripts[v] = transcript.Open(o.T, fmt.Sprintf("testdata/%s.%s.txt", name, v))
	}

	commands()
	for _, tr := range o.transcripts {
		tr.Close(o.T)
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
	if *transcript.Update { // only an output that repeats is recorded
		run, _ = v.Run(o.T, o.Hosts[0], command)
	}

	o.Hosts[0].WaitFor("the recorded output", "etcd.service", func() error {
		previous := run
		run, stream = v.Run(o.T, o.Hosts[0], command)
		if *transcript.Update && !transcript.IsSame(previous.String(), run.String()) {
			return errors.New("the output is still changing")
		}

		err := tr.Compare(run, transcript.IsSame)
		if err != nil {
			o.ChooseLeader() // there may have been an election
		}
		return err
	})

	tr.Add(run)
	return stream
}

// askDoctor checks only the width and one finding, because doctor rightly reports each stall of a busy machine.
func (o *operator) askDoctor(finding string) {
	o.Helper()
	for _, v := range views {
		o.Hosts[0].WaitFor("the finding "+finding, "etcd.service", func() error {
			if run, _ := v.Run(o.T, o.Hosts[0], "elastic-etcd doctor"); !strings.Contains(page.Mask(run.Output), finding) {
				return errors.New(run.Output)
			}
			return nil
		})
	}
}

// change runs a command once, at the narrow terminal.
func (o *operator) change(command string) terminal.Stream {
	o.Helper()
	return o.changeOn(o.Hosts[0], narrow, command)
}

// changeOn runs a command once. On a busy machine it may print more than was recorded, such as a warning.
func (o *operator) changeOn(m *machine.Machine, v view, command string) terminal.Stream {
	o.Helper()
	tr := o.transcripts[v]
	run, stream := v.Run(o.T, m, command)
	if err := tr.Compare(run, transcript.IsContained); err != nil {
		o.Error(err)
	}

	tr.Add(run)
	return stream
}

// startSaving stands in for the idle timer. After a pause of two minutes, which any command can take on a busy machine,
// status would rightly show a gap in the snapshots.
func (o *operator) startSaving() {
	for _, m := range o.Hosts {
		m.Run("systemd-run", "--unit=saving", "sh", "-c", "while sleep 20; do "+systemd.SaveFrequent+"; done")
	}
}

// stopSaving keeps failed snapshots out of the reports on a cluster that has no quorum.
func (o *operator) stopSaving() {
	o.Hosts[0].Run("systemctl", "stop", "saving")
}
