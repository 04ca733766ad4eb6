package transport

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// digest is the command "host digest": the running binary says its own
// SHA-256, so that the coordinator learns what it is that runs there.
func digest(stdout io.Writer) error {
	f, err := os.Open("/proc/self/exe") // not a path: that could lead elsewhere by now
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
