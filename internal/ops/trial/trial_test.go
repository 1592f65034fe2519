package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnExitIsEvidence(t *testing.T) {
	exited := outcome{Exit: "bad --cert-file"}
	const exitText = "etcd exits in a trial start: bad --cert-file"
	const place = "ExecStart= of etcd.service"
	lackedFile := &startcheck.Problem{Place: place, Text: exitText + " (unless the unit provides a file that the trial lacked)", Uncertain: true}
	ruledOut := func(why string) *startcheck.Problem {
		return &startcheck.Problem{Text: untried + why, Uncertain: true, Advisory: true}
	}

	for name, c := range map[string]struct {
		change  func(*Start)
		outcome outcome
		err     error
		want    *startcheck.Problem
	}{
		"etcd serves":    {},
		"etcd exits":     {outcome: exited, want: &startcheck.Problem{Place: place, Text: exitText}},
		"a timeout":      {outcome: outcome{Error: "slow"}, want: &startcheck.Problem{Text: untried + "slow", Uncertain: true}},
		"no systemd":     {err: errors.New("no bus"), want: &startcheck.Problem{Text: untried + "no bus", Uncertain: true}},
		"no unit":        {change: func(s *Start) { s.Settings.EtcdConf.Launch = etcdconf.NoUnit }, outcome: exited},
		"etcd is down":   {change: func(s *Start) { s.Unit.Up = false }, outcome: exited, want: &startcheck.Problem{Place: place, Text: exitText, Uncertain: true}},
		"a dynamic user": {change: func(s *Start) { s.Settings.EtcdConf.User.Dynamic = true }, outcome: exited, want: &startcheck.Problem{Place: place, Text: exitText}},
		"a credential":   {change: func(s *Start) { s.Unit.EnvironmentFiles = []string{"/run/credentials/env"} }, outcome: exited, want: lackedFile},
		"its own root":   {change: func(s *Start) { s.Unit.Execution.OwnRoot = true }, want: ruledOut("etcd runs in a root directory of its own")},
		"etcd 2":         {change: func(s *Start) { s.Program.Version.Major = 2 }, want: ruledOut("its program is not known to be etcd 3")},
		"no program":     {change: func(s *Start) { s.Program.Path = "" }, want: ruledOut("its program is not known to be etcd 3")},
	} {
		t.Run(name, func(t *testing.T) {
			s := startOf(t, "/usr/bin/etcd --cert-file=/srv/cert.pem")
			s.Unit.Up = true
			if c.change != nil {
				c.change(&s)
			}
			r := runner{run: func(context.Context, Start, request) (outcome, error) { return c.outcome, c.err }}

			if got := r.try(t.Context(), s); !reflect.DeepEqual(got, c.want) {
				t.Errorf("problem = %#v, want %#v", got, c.want)
			}
		})
	}
}

func TestWhenATrialIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		outcome          outcome
		err              error
		newFile, newFlag string
		runs             int
	}{
		"nothing has changed": {runs: 1},
		"after a timeout":     {outcome: outcome{Error: "slow"}, runs: 1},
		"after an exit":       {outcome: outcome{Exit: "bad"}, runs: 2},
		"it could not run":    {err: errors.New("no bus"), runs: 2},
		"another setting":     {newFlag: " --log-level=warn", runs: 2},
		"another binary":      {newFile: "etcd", runs: 2},
		"another certificate": {newFile: "cert", runs: 2},
		"another JWT key":     {newFile: "jwt", runs: 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			command := fmt.Sprintf("%s/etcd --cert-file=%[1]s/cert --auth-token=jwt,priv-key=%[1]s/jwt", dir)
			runs := 0
			r := runner{run: func(_ context.Context, _ Start, r request) (outcome, error) {
				if r.Probe == nil {
					runs++
				}
				return c.outcome, c.err
			}}

			r.try(t.Context(), startOf(t, command))
			must(t, os.WriteFile(filepath.Join(dir, cmp.Or(c.newFile, "unrelated")), nil, 0o600))
			r.try(t.Context(), startOf(t, command+c.newFlag))

			if runs != c.runs {
				t.Errorf("trials = %d, want %d", runs, c.runs)
			}
		})
	}
}
