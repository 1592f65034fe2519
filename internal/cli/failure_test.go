package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestEveryFailureHasAForm(t *testing.T) {
	var members []joiner.Member
	for id := joiner.ID(1); id <= 3; id++ {
		urls := []string{fmt.Sprintf("https://10.0.0.%d:2380", id)}
		members = append(members, joiner.Member{ID: id, Name: "n" + id.String(), PeerURLs: urls, ClientURLs: urls})
	}

	p := joiner.Policy{Unit: "etcd.service", DataDir: "/var/lib/etcd", Endpoints: true}
	stopped := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskData, ClusterID: 7, MemberID: 1, Members: members}}
	stopped.Contacts = 2
	alone := stopped
	alone.Disk.Running = true
	alone.Views = []joiner.View{{From: members[0].PeerURLs[0], ClusterID: 7, Members: slices.Clone(members)}}
	alone.Views[0].Members[0].Health.Reached = members[0].ClientURLs[0]
	withoutData := joiner.Observation{Contacts: 1, Failures: []joiner.Failure{{
		URL: "https://10.0.0.2:2380", Error: "GET: dial tcp: i/o timeout", Unreached: true,
		Request: joiner.FailedRequest{Cause: "i/o timeout"},
	}}}

	long := strings.Repeat("something is wrong, ", 4) + "so it stops"
	hint := advice.Of("first: `one`; or pass %s, and run: `two`", advice.Flag("timeout"))
	plan := joiner.Plan{Reason: joiner.QuorumAtRisk, Text: "1 of 3 voters would remain", Exit: joiner.ExitNotNow}
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	full := &fs.PathError{Op: "write", Path: "/var/backups/etcd/a.db", Err: syscall.ENOSPC}

	results := map[string]screen.Drawer{}
	for name, err := range map[string]*exit.Error{
		"short":        exit.Usagef("there is no flag --x").WithHintf("see: `elastic-etcd -h`"),
		"usage":        exit.Usagef("%s", long),
		"long":         exit.Refused(errors.New(long)).WithHint(environ.InFile(hint)),
		"plan":         exit.OfPlanWithReason(*plan.WithHint(hint)),
		"leave":        exit.OfPlanWithReason(joiner.DecideLeave(p, stopped)),
		"without-data": exit.OfPlan(joiner.Decide(p, withoutData)),
		"restart":      exit.OfPlan(joiner.DecideRestart(p, alone)),
		"program":      exit.Usagef("no such member").WithHintf("elastic-etcd status lists them"),
		"repair":       exit.OfPlan(joiner.DecideRepair(p, joiner.Observation{Disk: joiner.Disk{Running: true}})),
		"request":      exit.Errorf("cannot save: %w", &url.Error{Op: "Get", URL: "https://n2:2379/v3", Err: refused}),
		"full-disk":    exit.WriteFailed(fmt.Errorf("cannot save: %w", full)),
		"resumable":    exit.NotNow(errors.New("interrupted")).Resumable(),
		"rerun": exit.NotNow(errors.New("locked")).WithForm(advice.Form{
			Verdict: "Locked", Steps: []advice.Advice{advice.Of("wait."), advice.Rerun("run this command again")},
		}),
	} {
		results[name] = shownFailure{err, []string{"elastic-etcd", "restart", "--all"}}
	}
	screentest.Run(t, "testdata/failures.txt", results)
}
