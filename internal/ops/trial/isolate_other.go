//go:build !linux

package trial

import (
	"errors"
	"syscall"
)

func sharedNamespaces(string) uintptr { return 0 }

func inNew(uintptr) *syscall.SysProcAttr { return nil }

func isolate(plan) error { return errors.ErrUnsupported }

func (plan) credentials() *syscall.SysProcAttr { return nil }
