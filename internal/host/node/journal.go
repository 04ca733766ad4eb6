package node

import (
	"bytes"
	"context"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// JournalLines is how many lines from the end of a journal are read by default.
const JournalLines = 4000

// journalTail limits how many bytes of a journal are kept, because its lines can be long.
const journalTail = 4 << 20

// ErrNoEntries means that the journal could be read, but has no matching entry.
var ErrNoEntries = i18n.Errorf("journalctl: no entries")

// Journal returns the last lines of the journal regardless of their age, because an incident may
// be investigated hours later. It runs no shell. An empty journal is an error, since it proves nothing.
func Journal(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	all := append([]string{"--no-pager", "--quiet", "--output=short-iso", "--lines=" + strconv.Itoa(JournalLines)}, args...)
	cmd := exec.CommandContext(ctx, "journalctl", all...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		if stderr := strings.TrimSpace(errs.String()); stderr != "" {
			return nil, i18n.Errorf("journalctl: %s", stderr)
		}
		return nil, i18n.Errorf("journalctl: %w", err)
	}
	if len(bytes.TrimSpace(out)) == 0 {
		return nil, i18n.Errorf("%w for %s", ErrNoEntries, strings.Join(args, " "))
	}
	return out[max(0, len(out)-journalTail):], nil
}
