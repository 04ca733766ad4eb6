package cli

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// newRenewableFixture returns a cluster with expired certificates, whose CA has its key on disk.
func newRenewableFixture(t *testing.T) *fixture {
	t.Helper()
	s := newFixture(t, "certs-expired")
	s.brief = true
	check(t, s.cluster.KillAll())
	s.putCAKeyOnDisk()
	check(t, s.cluster.Launch())
	for _, m := range s.cluster.Config().Members {
		(&vaultFixture{fixture: s}).eventually(func() error {
			_, err := pki.Served(t.Context(), m.PeerURLs[0], "peer")
			return err
		})
	}
	return s
}

func TestIntegrationRecoverRenewsCertificates(t *testing.T) {
	s := newRenewableFixture(t)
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
}

// TestIntegrationRecoverRenewsWithJSON checks that standard output is one document, whether the
// renewal is refused or runs.
func TestIntegrationRecoverRenewsWithJSON(t *testing.T) {
	s := newRenewableFixture(t)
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
