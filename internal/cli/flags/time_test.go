package flags

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/console"
)

func TestTimesAreMadeAbsolute(t *testing.T) {
	const absolute, notice = "2026-03-02T10:00:00Z", "\"2h\" means 2026-03-02 10:00:00 +00:00\n"
	for _, tc := range []struct{ line, want, notice string }{
		{"--at 2h", absolute, notice},
		{"--at " + absolute, absolute, ""},
		{"--source vault:newest@2h", "vault:newest@" + absolute, notice},
		{"vault:b1@2h", "vault:b1@" + absolute, notice},
		{"vault:newest@20260302", "vault:newest@20260302", ""},
		{"snap@2h -- echo vault:b1@2h", "snap@2h echo vault:b1@2h", ""},
	} {
		c := &cobra.Command{Use: "browse SOURCE"}
		at, source := c.Flags().String("at", "", "`TIME`"), c.Flags().String("source", "", "`SOURCE`")
		if err := c.ParseFlags(strings.Fields(tc.line)); err != nil {
			t.Fatal(err)
		}
		var stderr strings.Builder
		args := c.Flags().Args()
		err := timeResolver{&console.UI{Err: &stderr}, time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)}.resolveAll(c, args)
		if got := *at + *source + strings.Join(args, " "); err != nil || got != tc.want || stderr.String() != tc.notice {
			t.Errorf("%s: got %q, %q, %v; want %q, %q", tc.line, got, stderr.String(), err, tc.want, tc.notice)
		}
	}
}
