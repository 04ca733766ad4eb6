package standby

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/ports"
)

// The gate queries a real API server. The expected UID decides whether its data counts as the
// primary's.
func TestIntegrationGate(t *testing.T) {
	server, silent := apiserver.Start(t), fmt.Sprint("https://127.0.0.1:", ports.Free(t))
	g := Gate{APIs: []string{silent, server.URL}, Kubeconfig: server.Kubeconfig, KubeSystemUID: "the primary's"}
	waits := func(limit time.Duration, heard func()) (said []string, err error) {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		err = g.Wait(ctx, func(s i18n.Text) { said = append(said, s.Key); heard() })
		return said, err
	}
	g.Timeout = time.Minute // wait for the API server to create its namespaces
	if said, err := waits(2*time.Minute, func() {}); err != nil || !slices.Equal(said, []string{"standby.gate-open"}) {
		t.Fatalf("a standby with its own data: %v, %v", said, err)
	}
	uid, err := g.kubeSystemUID(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	g.KubeSystemUID, g.Timeout = uid, 0
	said, err := waits(5*time.Second, func() { g.APIs[1] = silent })
	if !errors.Is(err, context.DeadlineExceeded) || !slices.Equal(said, []string{"standby.gate-shut"}) {
		t.Errorf("a standby that has taken over, and then falls silent: %v, %v", said, err)
	}
	g.Timeout = time.Second
	begin := time.Now()
	if said, err := waits(time.Minute, func() {}); err != nil || !slices.Equal(said, []string{"standby.gate-unsure"}) || time.Since(begin) < g.Timeout {
		t.Errorf("a standby that never answers: %v, %v after %s", said, err, time.Since(begin))
	}
}

// A gate with unusable credentials fails, and does not blame the standby.
func TestIntegrationGateFailsWithBadCredentials(t *testing.T) {
	server := apiserver.Start(t)
	dir := filepath.Dir(server.Kubeconfig) // the kubeconfig refers to files next to it
	good, err := os.ReadFile(server.Kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ old, new, cause string }{
		"absent":    {cause: "no such file"},
		"stranger":  {`(?m)(token|client-certificate[a-z-]*): [^,}\s]+`, "token: wrong", "status 401"},
		"untrusted": {`certificate-authority[a-z-]*:`, "x:", "unknown authority"},
	} {
		g := Gate{APIs: []string{fmt.Sprint("https://127.0.0.1:", ports.Free(t)), server.URL}, Kubeconfig: filepath.Join(dir, name), KubeSystemUID: "x"}
		if c.old != "" {
			if err := os.WriteFile(g.Kubeconfig, regexp.MustCompile(c.old).ReplaceAll(good, []byte(c.new)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		err := g.Wait(t.Context(), func(s i18n.Text) { t.Errorf("%s: unexpected report %s", name, s) })
		if said := fmt.Sprint(err); !strings.Contains(said, "starting unprotected") || !strings.Contains(said, c.cause) {
			t.Errorf("%s: %v, want %s", name, err, c.cause)
		}
	}
}
