package maintain

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

func TestOperatorIsAskedIfThereIsNoSnapshot(t *testing.T) {
	now := time.Now().UTC()
	for name, c := range map[string]struct {
		latest        snapdir.Name
		recipient     string
		othersEncrypt bool
		cause         string
	}{
		"the command is repeated":        {latest: snapdir.Name{At: now, Revision: 42}, recipient: "age1bad"},
		"the latest lacks a revision":    {latest: snapdir.Name{At: now, Revision: 41}, recipient: "age1bad", cause: "recipient"},
		"the latest is old":              {latest: snapdir.Name{At: now.AddDate(0, 0, -1), Revision: 42}, recipient: "age1bad", cause: "recipient"},
		"it would be the only plain one": {latest: snapdir.Name{At: now, Revision: 1, Encrypted: true}, cause: "are encrypted"},
		"other hosts encrypt":            {latest: snapdir.Name{At: now, Revision: 1}, othersEncrypt: true, cause: "are encrypted"},
	} {
		t.Run(name, func(t *testing.T) {
			w := hosttest.New(t, 3)
			s := historySaver{Run: &Run{Host: w.Host, Unit: &etcdunit.Target{}}}
			s.Job.Config = backup.Config{Dir: t.TempDir(), Keep: 1, Recipients: strings.Fields(c.recipient)}
			s.Consent = func(_ context.Context, preview output.Result, _ string) error {
				return errors.New(output.TextOf(preview))
			}

			c.latest.Cluster = w.Cluster.ID
			wantError(t, os.WriteFile(filepath.Join(s.Job.Dir, c.latest.String()), nil, 0o600), "")
			if c.othersEncrypt {
				wantError(t, backup.UpdateHistory(t.Context(), &w.Keys, w.Cluster.ID, backup.Config{Recipients: []string{"age1"}}, now), "")
			}

			_, err := s.keep(t.Context(), w.Cluster.ID, 42)
			wantError(t, err, c.cause)
			if c.cause != "" {
				wantError(t, err, "values before revision 42")
			}
		})
	}
}
