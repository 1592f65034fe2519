package generator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
)

// secretUnit is the template of the unit that changes the secret file.
const secretUnit = "elastic-etcd-secret@.service"

// EditSecret starts an instance of elastic-etcd-secret@.service, which modifies the secret file, and waits
// for it to finish. If the unit fails, the error contains the reason that it reported.
func (m *Manager) EditSecret(ctx context.Context, instance string) error {
	unit := strings.Replace(secretUnit, "@", "@"+instance, 1)
	done := make(chan string, 1)
	if _, err := m.conn.StartUnitContext(ctx, unit, "replace", done); err != nil {
		return fmt.Errorf("start %s, which the package installs: %w", unit, err)
	}
	select {
	case result := <-done:
		if result == "done" {
			return nil
		}
	case <-ctx.Done():
		return fmt.Errorf("wait for %s: %w", unit, context.Cause(ctx))
	}
	state, _ := m.State(ctx, unit)
	_ = m.conn.ResetFailedUnitContext(ctx, unit) // the caller reports the failure, and nothing else would clear the failed state
	return errors.New(cmp.Or(state.Status, unit+" has failed, and its journal says why"))
}
