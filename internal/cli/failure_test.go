package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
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

func TestFailureInJSONIsOneObject(t *testing.T) {
	for line, want := range map[string]int{
		"status -o json":                  joiner.ExitNotConfigured,
		"doctor -o json":                  joiner.ExitNotConfigured,
		"leave -o json":                   exit.CodeUsage,
		"doctor -o json --since=tomorrow": exit.CodeUsage,
		"status -o json --no-such-flag":   exit.CodeUsage,
	} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(line)...)
		var got failureJSON
		if err := json.Unmarshal([]byte(stderr), &got); err != nil || stdout != "" {
			t.Errorf("%s: %v\nstandard output: %s\nstandard error: %s", line, err, stdout, stderr)
		} else if code != want || got.Exit != want || got.Error == "" || got.Steps == nil {
			t.Errorf("%s: want the exit status %d, an error and a list of steps, got %d and %s", line, want, code, stderr)
		}
	}
}

func TestFailureInJSONHasTheFinding(t *testing.T) {
	failed := exit.NotNow(errors.New("no quorum")).WithHintf("start etcd: `systemctl start etcd`")
	failed.Finding, failed.IsReported = "no-quorum", true
	var stderr strings.Builder
	a := newApp(input{}, io.Discard, &stderr)
	a.term.Format = output.JSON
	a.reportFailure(failed)

	got := strings.Join(strings.Fields(stderr.String()), " ")
	const want = `{ "error": "no quorum", "exit": 75, "code": "no-quorum", "hint": "start etcd: systemctl start etcd", "steps": [ {`
	if !strings.HasPrefix(got, want) || !json.Valid([]byte(got)) {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
