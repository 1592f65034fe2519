package config

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// No host answers in this cluster, so a run that asks the hosts ends with 75 after a wait.
func TestChangeIsRefusedAtOnce(t *testing.T) {
	info := etcdapi.Key{Name: hostinfo.Key(2), Value: hostinfo.Info{RolloutProtocol: hostinfo.Protocol}.Value()}
	report := etcdapi.Key{Name: clusterconf.ReportKey(2), Value: []byte("{}")}

	for name, c := range map[string]struct {
		published          []etcdapi.Key
		noTerminal, dryRun bool
		code               int
		says               string // in the error or in the notes
	}{
		"no terminal":          {noTerminal: true, code: 78, says: "no consent"},
		"a dry run needs none": {noTerminal: true, dryRun: true},
		"a new host":           {code: 75, says: "maintain has not run there yet."},
		"another secret":       {published: []etcdapi.Key{info, report}, code: 75, says: "cannot be verified"},
		"no secret":            {published: []etcdapi.Key{info}, code: 75, says: "although maintain has run"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				run := newRun(t, c.published)
				run.CannotConsent = c.noTerminal
				run.Options.DryRun = c.dryRun

				began := time.Now()
				result, err := run.Do(t.Context())

				if exit.Code(err) != c.code {
					t.Errorf("exit status %d (%v), want %d", exit.Code(err), err, c.code)
				}

				if said := fmt.Sprint(err, result.Notes); !strings.Contains(said, c.says) {
					t.Errorf("it says %q, want %q", said, c.says)
				}

				if waited := time.Since(began); c.code != 75 && waited > 0 {
					t.Errorf("it has waited for %s, want no wait", waited)
				}

				if result.DryRun != c.dryRun {
					t.Errorf("dry_run = %t, want %t", result.DryRun, c.dryRun)
				}
			})
		})
	}
}

func newRun(t *testing.T, published []etcdapi.Key) Run {
	w := hosttest.New(t, 3)
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	w.Parts.Settings.SecretMode = settings.SecretIssues
	w.Parts.Settings.CAs = secret.CAs{ca}
	for _, k := range published {
		if err := w.Keys.Put(t.Context(), k); err != nil {
			t.Fatal(err)
		}
	}

	return Run{
		Host:    w.Host,
		Change:  clusterconf.Change{clusterconf.Timeout: "10m"},
		Options: rolloutexec.Options{Title: "config set", Outsider: "laptop"},
		Consent: func(context.Context, output.Result, string) error { return exit.Refused(errors.New("no consent")) },
	}
}
