package generator

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/coreos/go-systemd/v22/unit"
)

// Unmounted returns a mount point at or above dir that is configured in systemd but not mounted, or "" if
// there is none.
func (m *Manager) Unmounted(ctx context.Context, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	points := map[string]string{}
	var names []string
	for ; filepath.IsAbs(dir) && dir != "/"; dir = filepath.Dir(dir) {
		if name := unit.UnitNamePathEscape(dir) + ".mount"; len(name) < 256 {
			points[name], names = dir, append(names, name)
		}
	}
	if len(names) == 0 {
		return "", nil
	}
	mounts, err := m.conn.ListUnitsByNamesContext(ctx, names)
	if err != nil {
		return "", fmt.Errorf("ask systemd about mounts: %w", err)
	}
	for _, mount := range mounts {
		if mount.LoadState == "loaded" && mount.ActiveState != "active" && m.isConfigured(ctx, mount.Name) {
			return points[mount.Name], nil
		}
	}
	return "", nil
}

// isConfigured reports whether a mount unit has a unit file, such as one generated from /etc/fstab.
// systemd also creates a unit for each file system that another program mounts, and may keep that unit
// after the unmount.
func (m *Manager) isConfigured(ctx context.Context, name string) bool {
	path, err := m.conn.GetUnitPropertyContext(ctx, name, "FragmentPath")
	return err != nil || path.Value.Value() != ""
}
