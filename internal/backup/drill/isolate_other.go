//go:build !linux

package drill

import (
	"errors"
	"syscall"
)

func isolations() []*syscall.SysProcAttr { return nil }

func loopbackOnly() error { return errors.ErrUnsupported }

func confined(string, func() error) error { return errors.ErrUnsupported }
