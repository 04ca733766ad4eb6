package gather

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/workflow"
)

func TestIdentityFromAnEarlierCase(t *testing.T) {
	for name, c := range map[string]struct {
		revision int64
		vault    error
		want     string
	}{
		"it found a replacement":    {90, nil, "expected"},
		"it found a cluster in use": {cluster.YoungClusterLimit, nil, "found"},
		"the vault is down":         {90, errors.New("no route"), "expected"},
	} {
		s := stories.Serving()
		s.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "expected", Case: "older"})
		for _, n := range []string{"m1", "m2", "m3"} {
			s.Member(n).Live.Value.KubeSystemUID, s.Member(n).Live.Value.Revision = cluster.Is("found"), c.revision
		}
		w := &workflow.Workflow{Cases: t.TempDir()}
		caseDir, err := casefile.Create(w.Cases, casefile.NewName(s.Facts.At, "prod", "0000"))
		if err == nil {
			err = errors.Join(caseDir.Write(casefile.FactsFile, s.Facts), caseDir.Write(casefile.DiagnosisFile, struct{}{}))
		}
		if err != nil {
			t.Fatal(err)
		}
		cfg := s.Facts.Config
		cfg.Vault = &cluster.Vault{}
		got := (&listedVault{w: w, cfg: cfg, err: c.vault}).identity("").Value
		if got.KubeSystemUID != c.want || got.Partial != (c.vault != nil) {
			t.Errorf("%s: got %+v, want the UID %q", name, got, c.want)
		}
	}
}
