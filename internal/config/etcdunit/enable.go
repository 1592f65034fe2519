package etcdunit

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// EnableIfDisabled lets etcd start at boot again, because the operator may have disabled it on all hosts to prepare a
// recovery or a restore. A failure is only a warning, so that it does not keep the cluster from accepting writes.
func (t *Target) EnableIfDisabled(ctx context.Context, log *logrus.Logger) {
	if t.Manager == nil {
		return
	}

	state, err := t.Manager.State(ctx, t.Name)
	if err == nil && IsDisabled(state) {
		log.Infof("enabling %s, so that it starts at boot", t.Name)
		err = errors.Join(t.Manager.Enable(ctx, t.Name), t.Manager.Reload(ctx))
	}
	if err != nil {
		logrole.Warnf(log, "etcd may not start at boot (%v): run `systemctl enable %s`", err, t.Name)
	}
}

// IsDisabled reports whether a unit needs systemctl enable to start at boot.
func IsDisabled(s generator.State) bool { return s.File == "disabled" || s.File == "linked" }

// LinkedFile returns the file of a linked unit, which is outside systemd's search path, or "" for any other unit.
func (t *Target) LinkedFile() string {
	file, err := os.Readlink(filepath.Join("/etc/systemd/system", t.Name))
	if err != nil || !filepath.IsAbs(file) || filepath.Base(file) != t.Name {
		return ""
	}
	return file
}

// DisableCommand returns the command that stops a unit, and keeps it from starting at boot. systemctl disable removes a
// linked unit altogether, after which --now fails to stop it. So such a unit is stopped first, and then linked again.
func DisableCommand(unit, linkedFile string) advice.Shell {
	if linkedFile == "" {
		return advice.Args("systemctl", "disable", "--now", unit)
	}
	return advice.Args("systemctl", "stop", unit) + " && " + advice.Args("systemctl", "disable", unit) + " && " +
		advice.Args("systemctl", "link", linkedFile)
}
