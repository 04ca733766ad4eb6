//go:build !linux

package operate

import (
	"os/exec"
	"syscall"
)

func closeOnExec() {}

func detached() *syscall.SysProcAttr { return nil }

func setCredential(*exec.Cmd, int, int) {}
