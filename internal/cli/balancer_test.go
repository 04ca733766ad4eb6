package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/integration"
)

func TestIntegrationBalancer(t *testing.T) {
	integration.Installed(t, "/usr/sbin/haproxy")
	r := etcdFixture{TB: t, dir: t.TempDir()}
	check(t, os.WriteFile(r.at("salvor.yaml"), fmt.Appendf(nil, `cluster: test
hosts: [{name: new, via: local, stateDir: %[1]s/state}]
members: [{name: m, host: new, dataDir: /d, clientURLs: ["http://127.0.0.1:1"], peerURLs: ["http://127.0.0.1:2"], run: {systemd: etcd}}]
kubernetes: {nodes: [{host: new, kubeconfig: /k, api: "https://127.0.0.1:3", apiServer: {staticPod: /m/a.yaml}}]}
balancer: {hosts: [new], backend: api, file: %[1]s/haproxy.cfg, reload: [cp, %[1]s/haproxy.cfg, %[1]s/loaded]}
`, r.dir), 0o600))
	const before = "listen api # ours\r\n  bind 127.0.0.1:4\n  server old 127.0.0.1:5 check disabled # was\nbackend web\n  server w 127.0.0.1:6\n"
	holds := func(name, want string) {
		t.Helper()
		if got, _ := os.ReadFile(r.at(name)); string(got) != want {
			t.Fatalf("%s: got %q, want %q", name, got, want)
		}
	}
	check(t, os.WriteFile(r.at("haproxy.cfg"), []byte(before+"nonsense\n"), 0o600))
	r.wantOutput(exit.Findings, "balancer --yes", "--force")
	r.wantOutput(exit.Stopped, "balancer --force --yes", "unknown keyword")
	holds("haproxy.cfg", before+"nonsense\n")
	check(t, errors.Join(os.WriteFile(r.at("haproxy.cfg"), []byte(before), 0o600), os.RemoveAll(r.at("cases"))))
	r.wantOutput(exit.OK, "balancer --force --yes")
	holds("loaded", strings.Replace(before, "old 127.0.0.1:5 check disabled # was", "new 127.0.0.1:3 check", 1))
	r.wantOutput(exit.OK, "balancer --force --yes", "nothing to do")
	cases, _ := filepath.Glob(r.at("cases/*"))
	r.wantOutput(exit.OK, "rollback --yes "+cases[0])
	holds("loaded", before)
}
