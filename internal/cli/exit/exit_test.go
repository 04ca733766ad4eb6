package exit

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
)

// TestFullDiskHint checks that an error about a full or read-only disk suggests another location.
func TestFullDiskHint(t *testing.T) {
	for err, want := range map[error]string{
		fmt.Errorf("write /var/x: %w", syscall.ENOSPC): "--cases DIR",
		fmt.Errorf("write /var/x: %w", syscall.EROFS):  "--cases DIR",
		fmt.Errorf("write /var/x: %w", syscall.EIO):    "",
		context.Canceled: "salvor: cancelled\n",
	} {
		var out bytes.Buffer
		Print(&console.UI{Err: &out}, err, Code(err))
		if !strings.Contains(out.String(), want) || want == "" && strings.Contains(out.String(), "→") {
			t.Errorf("%v: %q, want %q", err, out.String(), want)
		}
	}
}

func TestUsageErrorKeepsHintAndCode(t *testing.T) {
	for _, cause := range []error{ErrFindings, context.Canceled, commandExit{error: syscall.EIO, code: 7}} {
		err := UsageError(i18n.WithHint(cause, "pass --other"))
		var out bytes.Buffer
		Print(&console.UI{Err: &out}, err, Code(err))
		if Code(err) != Usage || !strings.Contains(out.String(), "→ pass --other") {
			t.Errorf("%v: got code %d and %q, want code %d and the hint", cause, Code(err), out.String(), Usage)
		}
	}
}
