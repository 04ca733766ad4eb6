package cli

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

// TestDefaultOutputOfARecovery follows an operator who does not pass --verbose.
func TestDefaultOutputOfARecovery(t *testing.T) {
	s := newFixture(t, "majority-lost")
	s.brief = true
	want := func(output string, maxLines int, phrases ...string) {
		t.Helper()
		if n := strings.Count(output, "\n"); n > maxLines {
			t.Errorf("got %d lines, want at most %d:\n%s", n, maxLines, output)
		}
		for _, phrase := range phrases {
			if !strings.Contains(output, phrase) {
				t.Errorf("the output lacks %q:\n%s", phrase, output)
			}
		}
	}
	want(s.must(exit.Findings, "diagnose").out, 30, "T2 D1", "data lost", "Next: salvor ")
	want(s.must(exit.OK, "plan").out, 30, "rebuild etcd from survivor:m1", "add --verbose", "salvor case apply ")
	details := s.must(exit.Stopped, "recover", "--verbose").out
	want(details, 300, "FINDINGS", "STEPS")
	if strings.Contains(details, "warning · survivor:") {
		t.Errorf("the demo's data raises a warning:\n%s", details)
	}
	e := s.must(exit.OK, s.recoverArgs()...)
	_, fromPlan, _ := strings.Cut(e.out, "\nPLAN ")
	want(fromPlan, 20, "Nothing is lost", "salvor case rollback "+s.newestCase().Name(), "Verification PASSED")
	want(e.err, 8, "✓ [1/4] Stop etcd", "✓ [4/4] Start etcd")
	want(s.must(exit.OK, "verify").out, 2, "Verification PASSED", "Passed: one leader, members")
}
