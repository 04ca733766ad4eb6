//go:build !linux

package drill

import (
	"errors"
	"syscall"
)

func isolations() []*syscall.SysProcAttr { return nil }

func loopbackOnly() error { return errors.ErrUnsupported }
