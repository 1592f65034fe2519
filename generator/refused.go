package generator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// RefusedName is the drop-in that keeps systemd from trying a refused start again. It
// sorts after the drop-ins of administrators.
const RefusedName = "zz-elastic-etcd-refused.conf"

const noRestart = `# Written by elastic-etcd, which refused the last start. The next start removes it.
[Service]
Restart=no
RestartForceExitStatus=
`

// KeepDown prevents systemd from restarting the unit after its ExecCondition= has failed, and reports
// whether it has done so. It is meant for a refusal that needs an operator, and does nothing unless the unit is running
// its ExecCondition= now.
//
// ExecCondition= could instead exit with a status that makes systemd skip the unit, which would also leave it stopped.
// But systemctl start would then return 0, and neither systemctl --failed nor OnFailure= would notice.
func KeepDown(ctx context.Context, unit string) (bool, error) {
	m, err := Connect(ctx)
	if err != nil {
		return false, err
	}
	defer m.Close()
	props, err := m.conn.GetUnitPropertiesContext(ctx, unit)
	if err != nil {
		return false, fmt.Errorf("ask systemd about %s: %w", unit, err)
	}
	if props["SubState"] != "condition" {
		return false, nil
	}
	if _, err := Write(DropInPath(RuntimeDir, unit, RefusedName), []byte(noRestart), 0o644); err != nil {
		return false, err
	}
	err = m.Reload(ctx)
	return err == nil, err
}

// LetRestart undoes KeepDown.
func LetRestart(ctx context.Context, unit string) error {
	path := DropInPath(RuntimeDir, unit, RefusedName)
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	m, err := Connect(ctx)
	if err == nil {
		defer m.Close()
		err = m.Reload(ctx)
	}
	if err != nil {
		_, again := Write(path, []byte(noRestart), 0o644) // the drop-in is still loaded, so restore the file for the next start to retry
		return errors.Join(err, again)
	}
	return nil
}
