//go:build !linux

package trial

import (
	"errors"
	"net/netip"
	"syscall"
)

func isolate([]netip.Addr) error { return errors.ErrUnsupported }

func (plan) credentials() *syscall.SysProcAttr { return nil }
