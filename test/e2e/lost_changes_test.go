package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The operator restores a snapshot although a disk has newer data. The report must include a
// working command that lists the lost changes.
func TestIntegrationReportListsLostChanges(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start("m1", "m2", "m3")
	l.ready("m1", "m2", "m3")
	l.put("m1", "later", 60)
	l.kill("m1", "m2", "m3")
	l.lose("m2", "m3")
	path := filepath.Join(l.snapshots(), "before.db")
	must(t, os.WriteFile(path, snapshot(t, 3), 0o600))
	l.salvor("recover", "--accept-loss", "unknown", "--source", "snapshot:h-m1:"+path).want(t, 0)

	cases, err := filepath.Glob(filepath.Join(l.cases(), "*", "report.md"))
	if err != nil || len(cases) != 1 {
		t.Fatalf("reports: %v, %v", cases, err)
	}
	report, err := os.ReadFile(cases[0])
	must(t, err)
	named := regexp.MustCompile("run this on h-m1: `salvor (snapshot diff [^`]*)`").FindSubmatch(report)
	if named == nil {
		t.Fatalf("no command in\n%s", report)
	}
	list := l.salvor(strings.Fields(string(named[1]))...)
	list.want(t, 3, "change,resource,")
	if n := strings.Count(list.out, "\ncreated,"); n != lateKeys+60 || strings.Contains(list.out, "\ndeleted,") {
		t.Errorf("got %d created objects, want %d and no deleted ones:\n%s", n, lateKeys+60, list.out)
	}
}
