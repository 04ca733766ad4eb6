package transport

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// printDigest implements "host digest". It prints the SHA-256 of the running binary, so that the
// coordinator can verify what runs on the host.
func printDigest(stdout io.Writer) error {
	f, err := os.Open("/proc/self/exe") // the binary's path may refer to another file by now
	if err != nil {
		return i18n.Errorf("read the running binary: %w", err)
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return i18n.Errorf("read the running binary: %w", err)
	}
	_, err = fmt.Fprintln(stdout, hexSum(h))
	return err
}
