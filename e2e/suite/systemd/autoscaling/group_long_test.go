//go:build long

package autoscaling

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// deadSoon shortens the wait for a killed host, which is a minute by default.
const deadSoon = "--dead-after=5s"

// kill cuts the power of hosts.
func (g *group) kill(hosts ...*machine.Machine) {
	g.Logf("the power of %s is cut", namesOf(hosts))
	for _, m := range hosts {
		m.PowerOff()
	}
	g.forget(hosts)
}

// launchAndWaitForSignal boots a new host, and waits until it passes the health check of the manual.
func (g *group) launchAndWaitForSignal() {
	g.Helper()
	g.launch(1)
	m := g.hosts[len(g.hosts)-1]
	// This wait simulates the group's grace period. Until etcd has started, the check can pass on a learner.
	g.waitFor("etcd to start on "+m.Name, func() error {
		_, err := m.Try("systemctl", "is-active", "etcd")
		return err
	})

	checker := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return g.Dial(ctx, addr) },
	}}
	g.waitFor("the health check of "+m.Name, func() error {
		response, err := checker.Get("http://" + m.Addr + ":2381/readyz?exclude=linearizable_read&exclude=data_corruption")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	})
}

// TestGroupLaunchFirst replaces all hosts. Each is terminated once its successor is a voter.
func TestGroupLaunchFirst(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	g.replaceAllLaunchFirst()
	g.wantNoWriteLost()
	g.wantNoRestart()
}

func (g *group) replaceAllLaunchFirst() {
	g.Helper()
	for _, old := range slices.Clone(g.hosts) {
		g.launchAndWaitForSignal()
		g.terminate(old)
	}
	g.waitForVoters()
}

// TestGroupTerminateFirst replaces all hosts. Each is terminated before its successor boots.
func TestGroupTerminateFirst(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	for _, m := range g.hosts {
		m.Run("systemctl", "start", "elastic-etcd-maintain.service") // the history begins with the first sample
	}

	for range 3 {
		g.terminate(g.hosts[0])
		g.launchAndWaitForSignal()
	}

	g.waitForVoters()
	g.wantNoWriteLost()
	g.wantNoRestart()
	g.wantOnlyPlannedEvents(3)
}

// wantOnlyPlannedEvents checks that doctor lists the terminations as planned, and none as an incident.
func (g *group) wantOnlyPlannedEvents(terminations int) {
	g.Helper()
	type event struct{ Cause, Summary string }
	var report struct{ Incidents, Upkeep []event }
	g.waitFor("the terminations in the report of doctor", func() error {
		out, err := g.ask("doctor -o json") // exits with 4 if it sees a risk
		if json.Unmarshal([]byte(out), &report) != nil {
			return errors.Join(errors.New("doctor printed "+out), err)
		}
		if removals := slices.DeleteFunc(report.Upkeep, func(e event) bool { return e.Cause != "removal" }); len(removals) < terminations {
			return errors.New("doctor printed " + out)
		}
		return nil
	})

	text, _ := g.ask("doctor")
	g.Logf("doctor printed\n%s", text)
	for _, incident := range report.Incidents {
		// A busy machine may cause a slow disk or a pause.
		if incident.Cause == "killed" || incident.Cause == "lost-link" {
			g.Errorf("doctor reports the incident %+v", incident)
		}
	}
}

// TestGroupKills replaces all hosts. Each loses its power before its successor boots.
func TestGroupKills(t *testing.T) {
	g := newGroup(t, deadSoon)
	g.bootstrap()
	for range 3 {
		g.kill(g.hosts[0])
		g.launchAndWaitForSignal()
	}
	g.waitForVoters()
	g.wantNoWriteLost()
}

// TestGroupScaleByTerminations goes from three hosts to five and back.
func TestGroupScaleByTerminations(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	g.launch(2)
	g.waitForVoters()
	g.terminate(g.hosts[:2]...)
	g.waitForVoters()
	g.wantNoWriteLost()
}

// TestGroupScaleByKills goes from three hosts to five and back. No new host follows the killed ones, so
// maintain must evict them.
func TestGroupScaleByKills(t *testing.T) {
	g := newGroup(t, deadSoon)
	g.bootstrap()
	g.launch(2)
	g.waitForVoters()
	g.kill(g.hosts[:2]...)
	g.waitForWrite()
	g.waitForVoters()
	g.wantNoWriteLost()
}

// TestGroupReboot reboots each host, which keeps its member.
func TestGroupReboot(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	before := g.waitForVoters()
	for _, m := range g.hosts {
		m.RebootCleanly()
		g.waitForStatus()
		if after := g.waitForVoters(); !slices.Equal(after, before) {
			t.Fatalf("the reboot of %s changed the members from %x to %x", m.Name, before, after)
		}
	}
	g.wantNoWriteLost()
}

// TestGroupPowerCycles powers all hosts off and boots them again, in random orders. In every other round
// they power off at the same moment.
func TestGroupPowerCycles(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	hosts := slices.Clone(g.hosts)
	shuffle := func() { rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] }) }
	for round := range scenario.ByExtent(2, 5) {
		if shuffle(); round%2 == 0 {
			g.terminate(hosts...)
		} else {
			for _, m := range hosts {
				g.terminate(m)
			}
		}
		shuffle()
		g.powerOn(hosts...)
		g.waitForVoters()
	}

	g.wantNoWriteLost()
}

// TestGroupNewImage replaces all hosts by those of an image with the next minor version of etcd.
func TestGroupNewImage(t *testing.T) {
	g := newGroup(t)
	g.bootstrap()
	g.minor = "3.7"
	g.replaceAllLaunchFirst()
	g.waitFor("the cluster version 3.7", func() error {
		if version := g.waitForStatus().Version; version != g.minor {
			return errors.New("it is " + version)
		}
		return nil
	})
	g.wantNoWriteLost()
}

// TestGroupRestore destroys all hosts of a group with the discovery service. The last voter uploads a snapshot with rclone,
// which the operator restores on one new host. Two more hosts join it with unchanged user data.
func TestGroupRestore(t *testing.T) {
	g := newServiceGroup(t)
	g.bootstrap()
	g.waitForUpload()
	g.waitForWrite() // a write that is not in that snapshot
	g.app.writer.Stop()
	before := g.uploaded()
	g.terminate(g.hosts...)
	snapshots := g.uploaded()
	if len(snapshots) == len(before) {
		t.Fatalf("the last voter has uploaded no snapshot: the bucket has %q", snapshots)
	}

	g.launch(1)
	first := g.hosts[0]
	g.waitFor("the new host to wait for the old cluster", func() error {
		if !strings.Contains(first.Journal("--unit=etcd.service"), "step=wait") {
			return errors.New("its journal does not say so")
		}
		return nil
	})

	systemd.PutFile(first, "/root/etcd-backup.key", g.operator.Run("cat", "/root/etcd-backup.key"))
	g.Shell(first, "rclone copy '"+g.remote()+snapshots[len(snapshots)-1]+"' download && systemctl stop etcd && "+
		"elastic-etcd restore --identity etcd-backup.key download && systemctl start etcd", "0")
	g.launch(2)
	g.wantNoWriteLost()
}
