package exit

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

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
