package selinux

import (
	"bytes"
	"errors"

	"golang.org/x/sys/unix"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// labelName is the extended attribute that stores a file's SELinux context (xattr(7)).
const labelName = "security.selinux"

// Label returns a file's SELinux context, or nil if it has none.
func Label(path string) []byte {
	b := make([]byte, 512)
	n, err := unix.Lgetxattr(path, labelName, b)
	if err != nil || n == 0 {
		return nil
	}
	return b[:n]
}

// SetLabel sets a file's SELinux context. It does nothing if the file system does not support that.
func SetLabel(path string, label []byte) error {
	if label == nil || bytes.Equal(Label(path), label) {
		return nil
	}
	if err := unix.Lsetxattr(path, labelName, label, 0); err != nil && !errors.Is(err, unix.ENOTSUP) {
		return i18n.Errorf("set the SELinux context of %s: %w", path, err)
	}
	return nil
}
