package local

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// TestDisabledManifests checks that a manifest that Salvor disabled is reported with its directory and
// case, and not as missing. A manifest that is enabled again is not reported.
func TestDisabledManifests(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	live, kept := "/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/kubernetes/manifests.salvor/kube-apiserver.yaml"
	b, err := m.read(live)
	if err != nil {
		t.Fatal(err)
	}
	m.write(kept+".older-20261121T031502.000000Z", b)
	m.write(kept, b)
	if f := diagnosed(m); f[rules.LeftDisabled].Code != "" {
		t.Errorf("an enabled manifest is reported as disabled: %+v", f[rules.LeftDisabled])
	}
	m.rename(live, kept)
	// The journals determine which case disabled it. It is not simply the newest case.
	write := func(name, journal string) {
		m.write("/var/lib/salvor/cases/"+name+"/plan.json", []byte(`{"steps":[{"id":"fence@1","host":"cp-1","kind":"fence-component","do":{"role":"kube-apiserver"}},
			{"id":"fence@2","host":"cp-2","kind":"fence-component","do":{"role":"kube-apiserver"}},
			{"id":"stop@1","host":"cp-1","kind":"stop-member","do":{"member":"cp-1"}},
			{"id":"free@1","host":"cp-1","kind":"release-component","do":{"role":"kube-apiserver"}}]}`))
		m.write("/var/lib/salvor/cases/"+name+"/journal.jsonl", []byte(journal))
	}
	const began, done, freed = `{"event":"started","step":"fence@1"}` + "\n", `{"event":"done","step":"fence@1"}` + "\n", `{"event":"done","step":"free@1"}` + "\n"
	by := func() string { return m.facts().Node.Kubernetes.Value.ManifestsDisabledBy }
	if got := by(); got != "" {
		t.Errorf("without a case: disabled by %q, want none", got)
	}
	write("20251121-031502-prod-k3f9", began+done)
	write("20261121-031502-prod-k3f9", began)
	write("20261122-031502-prod-k3f9", `{"event":"done","step":"fence@2"}`+"\n"+"cut off")
	m.write("/var/lib/salvor/cases/20261123-031502-prod-k3f9/journal.jsonl", nil)
	if got := by(); got != "20261121-031502-prod-k3f9" {
		t.Errorf("disabled by %q, want the newest case that started to disable it here", got)
	}
	write("20261121-031502-prod-k3f9", began+done+freed)
	if got := by(); got != "" {
		t.Errorf("after the newest case enabled it again: disabled by %q, want none", got)
	}
	write("20261121-031502-prod-k3f9", began+done+`{"event":"done","step":"stop@1"}`)
	k := m.facts().Node.Kubernetes.Value
	if len(k.DisabledManifests.Value) != 1 || k.DisabledManifests.Value[0].Path != kept || k.ManifestsDisabledBy != "20261121-031502-prod-k3f9" {
		t.Errorf("disabled manifests: %+v by %q", k.DisabledManifests, k.ManifestsDisabledBy)
	}
	m.write("/etc/systemd/system/etcd.service.d/90-salvor-fence.conf", nil)
	if n := m.facts().Node; len(n.DisabledUnits.Value) != 1 || n.DisabledUnits.Value[0] != "/etc/systemd/system/etcd.service.d/90-salvor-fence.conf" || n.UnitsDisabledBy != k.ManifestsDisabledBy {
		t.Errorf("disabled units: %+v by %q", n.DisabledUnits, n.UnitsDisabledBy)
	}
	f := diagnosed(m)
	if f[rules.LeftDisabled].Code == "" || f[rules.ManifestMissing].Code != "" {
		t.Errorf("got LeftDisabled %+v and ManifestMissing %+v, want only the first", f[rules.LeftDisabled], f[rules.ManifestMissing])
	}
}
