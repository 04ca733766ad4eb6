package verify

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// A lasting effect is rechecked on its host, and is either present, absent or unknown.
func TestLastingEffectsAreRechecked(t *testing.T) {
	dir := t.TempDir()
	old := filepath.Join(dir, "old.crt")
	if err := os.WriteFile(old, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte("old"))
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaLocal, StateDir: filepath.Join(dir, "state")}}}
	for _, k := range []struct {
		host  string
		files []certs.Renewal
		want  casefile.CheckResult
	}{
		{"h", nil, hasPassed},
		{"h", []certs.Renewal{{Path: old, Digest: hex.EncodeToString(sum[:])}}, casefile.Failed},
		{"h", []certs.Renewal{{Path: filepath.Join(dir, "gone.crt")}}, casefile.NotKnown},
		{"nowhere", nil, casefile.NotKnown},
	} {
		v := verifier{Subject: Subject{Fleet: fleetOf(t, cfg), Plan: plan.Plan{Config: cfg, Steps: []plan.Step{
			{Host: k.host, Action: action.RenewCertificates{Files: k.files}}, {Host: k.host, Action: action.AwaitAPI{}},
		}}}}
		if got := v.lastingEffects(t.Context()); len(got) != 1 || got[0].Result != k.want || got[0].Name != "renew-certificates" {
			t.Errorf("%+v: %+v", k, got)
		}
	}
}
