package setup

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// systemd is the part of the service manager and its tools that setup uses.
type systemd interface {
	State(ctx context.Context, unit string) (generator.State, error)
	SetMasked(ctx context.Context, unit string, masked, runtime bool) error
	Enable(ctx context.Context, units ...string) error
	Disable(ctx context.Context, units ...string) error
	Restart(ctx context.Context, unit string) error
	StopAndWait(ctx context.Context, unit string) error
	Reload(ctx context.Context) error
	RunningEtcds(ctx context.Context) ([]string, error)
	HasUser(name string) bool
	AddUser(ctx context.Context, name, home string) error
	// MakeHome creates a directory that only the given user can access.
	MakeHome(user, dir string) error
	// Host reads a unit so that it can be configured. The caller must close the Target of the result.
	Host(ctx context.Context, unit string) (confwrite.Host, error)
}

// manager is the systemd of this host.
type manager struct{ *generator.Manager }

// Reload tries again if systemd limits the rate of reloads.
func (m manager) Reload(ctx context.Context) error {
	return (&etcdunit.Target{Manager: m.Manager}).Reload(ctx)
}

func (manager) Host(ctx context.Context, unit string) (confwrite.Host, error) {
	t, err := etcdunit.Named(ctx, unit)
	if err != nil {
		return confwrite.Host{}, err
	}
	return confwrite.ThisHost(t), nil
}

func (manager) HasUser(name string) bool {
	_, err := account.Lookup(name, "", nil)
	return err == nil
}

// AddUser creates a system user and its group. It uses systemd-sysusers, because every host with systemd has that
// tool, which is not true of useradd.
func (manager) AddUser(ctx context.Context, name, home string) error {
	out, err := exec.CommandContext(ctx, "systemd-sysusers", "--inline", fmt.Sprintf("u %s - - %s", name, home)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("create the user %s with systemd-sysusers: %w: %s", name, err, bytes.TrimSpace(out))
	}
	return nil
}

func (manager) MakeHome(user, dir string) error {
	owner, err := account.Lookup(user, "", nil)
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return os.Lchown(dir, owner.UID, owner.GID)
}

// path returns the path of one of the host's files below r.root.
func (r *run) path(file string) string { return filepath.Join(r.root, file) }
