package etcdunit

import (
	"context"

	"github.com/sttts/elastic-etcd/generator"
)

// Manager is the part of generator.Manager that the users of a Target need. Tests substitute their own.
type Manager interface {
	Unit(ctx context.Context, name string) (generator.Unit, error)
	UnitOf(ctx context.Context, pid int) (*generator.Unit, error)
	State(ctx context.Context, unit string) (generator.State, error)
	Dependents(ctx context.Context, unit string) (generator.Dependents, error)
	Unmounted(ctx context.Context, dir string) (string, error)
	DefaultEnvironment() (map[string]string, error)
	Reload(ctx context.Context) error
	Start(ctx context.Context, unit string) error
	StartBeside(ctx context.Context, b generator.Beside) error
	StartShutdownUnits(ctx context.Context) error
	Restart(ctx context.Context, unit string) error
	Stop(ctx context.Context, unit string) error
	StopAndWait(ctx context.Context, unit string) error
	Enable(ctx context.Context, units ...string) error
	EditSecret(ctx context.Context, instance string) error
	Close()
}

// connect connects t to systemd. The connection is closed when ctx is done.
func (t *Target) connect(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err == nil {
		t.Manager = m
	}
	return err
}

// Reconnect returns a copy of t with a new connection to systemd, which lasts until ctx is done. The caller must close it.
func (t *Target) Reconnect(ctx context.Context) (*Target, error) {
	own := *t
	if _, connected := t.Manager.(*generator.Manager); !connected {
		return &own, nil
	}
	err := own.connect(ctx)
	return &own, err
}
