package etcdunit

import (
	"cmp"
	"context"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/sys/dependents"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Dependents returns the running units that systemd stops together with etcd's unit. Without systemd there are none.
func (t *Target) Dependents(ctx context.Context) (generator.Dependents, error) {
	if t.Manager == nil {
		return generator.Dependents{}, nil
	}
	return t.Manager.Dependents(ctx, t.Name)
}

// CheckDependents warns about the units that systemd stops together with etcd's unit.
func (t *Target) CheckDependents(ctx context.Context) []conffile.Finding {
	d, err := t.Dependents(ctx)
	if err != nil {
		return []conffile.Finding{{Text: err.Error(), Warning: true}}
	}
	if len(d.Running) == 0 {
		return nil
	}
	return []conffile.Finding{conffile.Finding{Warning: true}.Saying(dependents.Warning(t.rootFS(), d))}
}

// CheckRestartAlone returns an error if a restart of the running etcd would stop other units.
func (t *Target) CheckRestartAlone(ctx context.Context) error {
	if !t.Unit.Up {
		return nil
	}
	d, err := t.Dependents(ctx)
	if err != nil {
		return exit.Unexpected(err)
	}
	return dependents.Refusal(t.rootFS(), d)
}

func (t *Target) rootFS() fs.FS { return os.DirFS(cmp.Or(t.HostRoot, "/")) }
