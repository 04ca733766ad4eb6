//go:build !linux

package node

import (
	"runtime"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

func processes() ([]process, error) {
	return nil, i18n.Errorf("read process table: supported only on Linux, not on %s", runtime.GOOS)
}

func identify(path string) (fileID, error) {
	return fileID{}, i18n.Errorf("identify %s: supported only on Linux", path)
}

func writesAny(int, func(string, func() (fileID, error)) bool) (bool, error) { return false, nil }

func environment(int, string) (string, bool) { return "", false }

func onHostNetwork(int) bool { return true }

func workingDir(int) string { return "/" }

func alive(int, time.Time) bool { return false }

func startOf(int) time.Time { return time.Time{} }
