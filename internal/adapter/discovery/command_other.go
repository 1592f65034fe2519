//go:build !unix

package discovery

import "os/exec"

func isolate(*exec.Cmd)   {}
func killGroup(*exec.Cmd) {}
