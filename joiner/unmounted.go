package joiner

import (
	"fmt"
	"strings"
)

// Unmounted is a file system that should hold the data dir or the WAL dir, and is not mounted.
type Unmounted struct {
	Dir   string `json:"dir"`   // the data dir or the WAL dir
	Point string `json:"point"` // the mount point
	// File is the record of the last start, if that names the mount point.
	File string `json:"file,omitempty"`
	// HasUnit reports that /etc/fstab or a mount unit names the mount point.
	HasUnit bool `json:"has_unit,omitempty"`
	// Outdated reports that Dir has data from before the last start, which the disk usually hides.
	Outdated bool `json:"outdated,omitempty"`
}

// Text says which disk is missing.
func (u Unmounted) Text() string {
	text := fmt.Sprintf("%s is on the disk at %s, which is not mounted", u.Dir, u.Point)
	if u.Outdated {
		text += "; the data in the directory underneath the mount point is older than the last start of etcd"
	}
	return text
}

// Hint says how to go on with the disk, and without it.
func (u Unmounted) Hint() string {
	var steps, commands []string
	if u.HasUnit {
		steps, commands = append(steps, "remove it from /etc/fstab, or delete its mount unit"), append(commands, "systemctl daemon-reload")
	}
	if u.File != "" {
		commands = append(commands, "rm "+shellWord(u.File))
	}
	steps = append(steps, "run: "+strings.Join(commands, " && "))
	return fmt.Sprintf("mount that disk, or a new and empty one, at %s; to continue without a disk there, %s", u.Point, strings.Join(steps, ", and "))
}

// refusal keeps the empty mount point from being taken for a lost disk. The host would remove its
// healthy member and join on the root disk, or bootstrap a second cluster there. It returns nil for nil.
//
// It ends the run and does not wait, because the address, the certificates and the version of etcd all
// depend on the data. The caller waits for the disk before it derives them.
func (u *Unmounted) refusal() *Plan {
	if u == nil {
		return nil
	}
	return notNow(DiskNotMounted, u.Text(), u.Hint())
}
