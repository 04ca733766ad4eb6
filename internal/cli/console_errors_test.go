package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

func TestConsoleAndFleetExplainBadInput(t *testing.T) {
	s := etcdFixture{TB: t, dir: t.TempDir()}
	check(t, os.WriteFile(s.at("prod.yaml"), []byte("cluster: prod\n"), 0o600))
	if out := s.salvor(exit.Usage, "console", s.dir, "--listen", "0.0.0.0:0"); !strings.Contains(out, "pass --tls-cert") {
		t.Errorf("got %q, want a hint that names --tls-cert", out)
	}
	if out := s.salvor(exit.Findings, "fleet", s.dir, "--verbose"); !strings.Contains(out, "host is required; ") {
		t.Errorf("got %q, want the file's problems separated by semicolons", out)
	}
}
