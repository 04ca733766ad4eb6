package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestK3sConfiguration(t *testing.T) {
	_, text, _ := strings.Cut(read(t, "../../docs/reference/configuration.md"), "### A k3s cluster")
	text = strings.TrimPrefix(strings.Split(text, "```")[1], "yaml")
	cfg, err := Parse("example", []byte(text))
	if err != nil || !cfg.Embedded() {
		t.Fatalf("got %+v, %v, want an embedded member", cfg.Members, err)
	}
	saved, _ := Render(cfg, nil)
	if again, err := Parse("saved", saved); err != nil || !cmp.Equal(cfg, again) {
		t.Errorf("after saving: %v, -want +got:\n%s", err, cmp.Diff(cfg, again))
	}
	for _, c := range [][3]string{
		{"distribution: k3s", "distribution: rke2", `unsupported distribution "rke2"`},
		{"distribution: k3s", "", "needs a member with run.distribution"},
		{"systemd: k3s.service", "staticPod: /m/etcd.yaml", "run.systemd: is required"},
		{"kubelet: k3s.service", "kubelet: kubelet.service", "with k3s.service as kubelet"},
		{"kubelet: k3s-agent.service", "", "nodes[1].kubelet: is required"},
		{"/server/db/etcd", "", "dataDir: must be server/db/etcd"},
		{"apiServer:", "scheduler: {systemd: k3s}\n      apiServer:", "omit controllerManager and scheduler"},
		{"members:", "members:\n  - {name: x, host: agent-1, run: {systemd: etcd}}", "same for all members"},
	} {
		if _, err := Parse("example", []byte(strings.Replace(text, c[0], c[1], 1))); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q instead of %q: got %v, want %q", c[1], c[0], err, c[2])
		}
	}
}
