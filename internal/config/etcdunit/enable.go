package etcdunit

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// EnableIfDisabled lets etcd start at boot again, because the operator may have disabled it on all hosts to prepare a
// recovery or a restore. A failure is only a warning, so that it does not keep the cluster from accepting writes.
func (t *Target) EnableIfDisabled(ctx context.Context, log *logrus.Logger) {
	if t.Manager == nil {
		return
	}

	state, err := t.Manager.State(ctx, t.Name)
	if err == nil && state.File == "disabled" {
		log.Infof("enabling %s, so that it starts at boot", t.Name)
		err = errors.Join(t.Manager.Enable(ctx, t.Name), t.Manager.Reload(ctx))
	}
	if err != nil {
		logrole.Warnf(log, "etcd may not start at boot (%v): run `systemctl enable %s`", err, t.Name)
	}
}

// DisableIfEnabled keeps etcd from starting at boot. It does so even if ctx is done, because an interrupted command needs
// it as much as a failed one.
func (t *Target) DisableIfEnabled(ctx context.Context, log *logrus.Logger) {
	if t.Manager == nil {
		return
	}

	// systemd would also remove the link to a unit file outside its search path, and so the unit itself.
	if _, err := os.Readlink(filepath.Join("/etc/systemd/system", t.Name)); err == nil {
		log.Warnf("%s is a linked unit, so it is not disabled: a reboot may start it", t.Name)
		return
	}

	if err := t.disable(context.WithoutCancel(ctx), log); err != nil {
		logrole.Warnf(log, "etcd may start at boot (%v): run `systemctl disable %s`", err, t.Name)
	}
}

func (t *Target) disable(ctx context.Context, log *logrus.Logger) error {
	own, err := t.Reconnect(ctx)
	if err != nil {
		return err
	}
	defer own.Close()

	state, err := own.Manager.State(ctx, t.Name)
	if err != nil || state.File != "enabled" {
		return err
	}
	log.Infof("disabling %s, so that it does not start at boot", t.Name)
	return errors.Join(own.Manager.Disable(ctx, t.Name), own.Manager.Reload(ctx))
}
