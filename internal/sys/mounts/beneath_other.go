//go:build !linux

package mounts

import (
	"errors"
	"os"
)

// OpenBeneath fails, because only Linux can open a directory that a mount hides.
func OpenBeneath(string, string) (*os.Root, error) { return nil, errors.ErrUnsupported }
