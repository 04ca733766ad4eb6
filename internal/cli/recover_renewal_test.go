package cli

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestIntegrationRecoverRenewsCertificates(t *testing.T) {
	s := newFixture(t, "certs-expired")
	s.brief = true
	for _, unapproved := range []string{"recover", "case plan", "restore survivor:m1 --accept-loss unknown"} {
		s.must(exit.Findings, strings.Fields(unapproved)...).wantStderr(t, "salvor cluster certs renew")
	}
	out := s.must(exit.OK, "recover", "--yes").out
	for _, want := range []string{"certificates not valid", "certificate renewal", "Verification PASSED"} {
		if strings.Count(out, want) != 1 {
			t.Errorf("got output:\n%s\nwant %q once", out, want)
		}
	}
	if task := s.load().Plan.Task; task != plan.TaskCertificates {
		t.Errorf("got the task %q, want %q", task, plan.TaskCertificates)
	}
	s.must(exit.OK, "cluster", "verify")
	resumeBesideABusyMember(t, s)
}

// TestIntegrationRecoverRenewsWithJSON checks that standard output is one document, whether the
// renewal is refused or runs.
func TestIntegrationRecoverRenewsWithJSON(t *testing.T) {
	s := newFixture(t, "certs-expired")
	s.brief = true
	recoverAs := func(code int, kind string) processResult {
		t.Helper()
		e := s.must(code, "recover", "--yes", "-o", "json")
		var doc struct{ Kind string }
		if err := json.Unmarshal([]byte(e.out), &doc); err != nil || doc.Kind != kind {
			t.Errorf("got the kind %q and error %v, want one %s:\n%s", doc.Kind, err, kind, e.out)
		}
		return e
	}
	key := s.path("demo/pki/ca.key")
	check(t, os.Rename(key, s.path("offline.key")))
	recoverAs(exit.Findings, "Diagnosis").wantStderr(t, "private key")
	check(t, os.Rename(s.path("offline.key"), key))
	recoverAs(exit.OK, "Report")
	s.must(exit.OK, "cluster", "verify")
}
