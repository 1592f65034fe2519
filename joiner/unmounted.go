package joiner

import (
	"fmt"
	"strings"
)

// Unmounted is a file system that should hold the data directory or the WAL directory, and is not mounted.
type Unmounted struct {
	Dir   string `json:"dir"`   // the data directory or the WAL directory
	Point string `json:"point"` // the mount point
	// File is the path of the record of etcd's last start, if the mount point is known from that record.
	File string `json:"file,omitempty"`
	// HasUnit reports that /etc/fstab or a mount unit names the mount point.
	HasUnit bool `json:"has_unit,omitempty"`
	// Outdated reports that Dir contains data from before the last start, which the mounted disk usually hides.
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

// Hint explains how to continue, with the disk or without it.
func (u Unmounted) Hint() string {
	var steps, commands []string
	if u.HasUnit {
		steps, commands = append(steps, "remove it from /etc/fstab, or delete its mount unit"), append(commands, "systemctl daemon-reload")
	}
	if u.File != "" {
		commands = append(commands, "rm "+shellQuote(u.File))
	}
	steps = append(steps, "run: "+strings.Join(commands, " && "))
	return fmt.Sprintf("mount that disk, or a new and empty one, at %s; to continue without a disk there, %s", u.Point, strings.Join(steps, ", and "))
}

// refusal keeps the empty mount point from being mistaken for a lost disk. The host would otherwise remove its
// healthy member and join on the root disk, or bootstrap a second cluster there. It returns nil if u is nil.
//
// The plan is a refusal and not a wait, because the address, the certificates and the version of etcd all depend on
// the data. The caller waits for the disk before it derives them.
func (u *Unmounted) refusal() *Plan {
	if u == nil {
		return nil
	}
	return refuseForNow(DiskNotMounted, u.Text(), u.Hint())
}
