package elections

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
)

func TestPlan(t *testing.T) {
	const node = `{"conn_url":"postgres://db","api_url":"http://db","state":"running","role":"primary"}`
	for name, c := range map[string]struct {
		plan          Plan
		nodes, edited string
		needsCommand  bool
	}{
		"a script":             {Plan{NoUnit: true, hasReadReplaced: true}, "a", "", false},
		"a unit":               {Plan{hasReadReplaced: true}, "a", "a status elections", false},
		"no old data":          {Plan{NoUnit: true}, "a", "a status elections", true},
		"two nodes":            {Plan{NoUnit: true, hasReadReplaced: true}, "a b", "a b status elections", true},
		"a recovery":           {Plan{Recovers: true}, "a", "a status elastic-etcd-recovery elections", false},
		"a recovery by script": {Plan{Recovers: true, NoUnit: true}, "a", "elastic-etcd-recovery", false},
		"no Patroni":           {Plan{Recovers: true, NoUnit: true}, "", "", false},
	} {
		for n := range strings.FieldsSeq(c.nodes) {
			c.plan.Observe([]byte("/service/pg/members/"+n), []byte(node), false)
		}
		var printed string
		for _, w := range c.plan.Warnings() {
			printed += w.Text
		}
		var edited []string
		for _, e := range c.plan.Edits() {
			edited = append(edited, path.Base(e.Key))
			if e.Key != indexKey && !strings.Contains(printed, e.Key) {
				t.Errorf("%s: the write to %s is not printed", name, e.Key)
			}
		}
		if strings.Join(edited, " ") != c.edited || c.plan.NeedsCommand() != c.needsCommand {
			t.Errorf("%s: it edits %v, and needs a command: %t", name, edited, c.plan.NeedsCommand())
		}
	}
}

func TestMissingOrDamagedDataIsNotRead(t *testing.T) {
	var p Plan
	dir := t.TempDir()
	if err := p.ReadReplaced(dir, time.Time{}); err != nil || p.hasReadReplaced {
		t.Errorf("without data: %v, %t", err, p.hasReadReplaced)
	}

	if err := os.MkdirAll(filepath.Join(dir, "member/snap"), 0o700); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(dir, "member/snap/db"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}

	if err := p.ReadReplaced(dir, time.Time{}); err == nil || p.hasReadReplaced {
		t.Errorf("with damaged data: %v, %t", err, p.hasReadReplaced)
	}
}

func TestQuietPeriodIfFailsafeModeIsNewerThanTheSnapshot(t *testing.T) {
	newer := &patroni.Data{Revision: 2}
	p := Plan{replaced: []*patroni.Data{newer}}
	for data, config := range map[*patroni.Data]string{&p.Data: `{}`, newer: `{"failsafe_mode":true,"retry_timeout":7}`} {
		data.Observe([]byte("/service/pg/initialize"), []byte("7400000000000000000"), false)
		data.Observe([]byte("/service/pg/config"), []byte(config), false)
	}

	if got := p.QuietPeriod(); got != 7*time.Second {
		t.Errorf("quiet period = %s, want 7s", got)
	}
}

func TestQuietPeriod(t *testing.T) {
	for config, want := range map[string]time.Duration{
		`{"retry_timeout":7}`:                                 0,
		`{"failsafe_mode":true}`:                              10 * time.Second,
		`{"failsafe_mode":"on","retry_timeout":7}`:            7 * time.Second,
		`{"failsafe_mode":true,"retry_timeout":90,"ttl":200}`: maxQuietPeriod,
	} {
		var p Plan
		p.Observe([]byte("/service/pg/members/a"), []byte(`{"conn_url":"postgres://db","api_url":"http://db","state":"running","role":"primary"}`), false)
		p.Observe([]byte("/service/pg/config"), []byte(config), false)
		if got := p.QuietPeriod(); got != want {
			t.Errorf("%s: %s", config, got)
		}
	}
}
