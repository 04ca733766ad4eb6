package command

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

func TestStatusFitsTenLines(t *testing.T) {
	long := strings.Repeat("a\n\x1b[2J集群", 40)
	c := status.Check{State: status.Unknown, Text: i18n.Verbatim(long)}
	r := status.Report{Cluster: long, State: status.Unknown, Next: "salvor diagnose"}
	r.Health.Check, r.Backup.Check, r.Log.Check, r.Certificates.Check, r.Drill.Check, r.Quarantine.Check = c, c, c, c, c, c
	for _, lang := range []string{"en", "zh"} {
		var out strings.Builder
		showStatus(&console.UI{Out: &out, Lang: lang, Format: "text"}, r)
		text := out.String()
		if strings.Count(text, "\n") > 10 || strings.Contains(text, "\x1b") || !strings.HasSuffix(text, r.Next+"\n") {
			t.Errorf("want at most ten escaped lines that end in the next command, got:\n%s", text)
		}
		for line := range strings.SplitSeq(text, "\n") {
			if report.Truncate(line, 80) != line {
				t.Errorf("wider than 80 columns: %s", line)
			}
		}
	}
}
