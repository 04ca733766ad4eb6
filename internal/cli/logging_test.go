package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
)

// TestIntegrationDebug checks that --debug only adds traces to standard error.
func TestIntegrationDebug(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	if e := k.must(exit.OK, "backup"); strings.Contains(e.err, "DEBUG") {
		t.Errorf("traces without --debug:\n%s", e.err)
	}
	e := k.must(exit.OK, "backup", "--debug", "-o", "json")
	e.wantStderr(t, `level=DEBUG msg="connect done" host=m1`, `msg="rpc done" host=m1 method=`, `msg="vault request done" target=disk1 op=put key=`)
	if !json.Valid([]byte(e.out)) {
		t.Errorf("standard output is not JSON:\n%s", e.out)
	}
}

// TestIntegrationServiceLog checks --log-level and --log-format, and that the webhook's URL is never logged.
func TestIntegrationServiceLog(t *testing.T) {
	k := newVaultFixture(t)
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer hook.Close()
	check(t, os.WriteFile(k.path("hook"), []byte(hook.URL+"/SECRET"), 0o600))
	k.configure(func(c *cluster.Config) { c.Backup.WebhookFile, c.Backup.StateDir = k.path("hook"), k.path("agent") })
	expect := func(code int, want string, flags ...string) {
		t.Helper()
		e := k.must(code, append([]string{"agent", "--once"}, flags...)...)
		if !regexp.MustCompile(want).MatchString(e.err) || strings.Contains(e.err, "SECRET") {
			t.Errorf("%v: got this log, want %s and no secret:\n%s", flags, want, e.err)
		}
		for line := range strings.Lines(e.err) {
			if strings.Contains(strings.Join(flags, " "), "json") && !json.Valid([]byte(line)) {
				t.Errorf("%v: got a line that is not JSON: %s", flags, line)
			}
		}
	}
	k.must(exit.OK, "vault", "init")
	expect(exit.OK, `(?m)^\S+Z backup \S+ completed in \S+$`)
	expect(exit.OK, `"level":"INFO","msg":"backup \S+ completed in \S+","backup":"`, "--log-format=json")
	if e := k.must(exit.OK, "agent", "--once", "--log-level=error"); e.err != "" {
		t.Errorf("--log-level=error: got %s, want nothing", e.err)
	}
	for _, disk := range []string{"disk1", "disk2"} {
		check(t, os.RemoveAll(k.path(disk)))
	}
	expect(exit.Error, `(?s)"msg":"webhook done".*"level":"ERROR","msg":"backup failed`, "--log-format=json", "--log-level=debug")
	k.must(exit.Usage, "agent", "--log-level=loud").wantStderr(t, "use debug, info, warn or error")
	k.must(exit.Usage, "agent", "--log-format=xml").wantStderr(t, "use text or json")
}
