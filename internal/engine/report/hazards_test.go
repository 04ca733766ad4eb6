package report

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Every restorable candidate shows its hazards in verbose text, Markdown and JSON, or why they are unknown.
func TestHazardsOfEveryCandidate(t *testing.T) {
	w := stories.HealthyControlPlane()
	w.Restore().GitOps = cluster.Names{Count: 1, First: []string{"argo"}}
	hazards := []cluster.Known[cluster.Hazards]{cluster.Is(w.Facts.Hosts[0].Snapshots[0].Hazards.Value), cluster.Unknown[cluster.Hazards]("no time was left"), {}}
	for i, path := range []string{"/b/older.db", "/b/unread.db", "/b/unasked.db"} {
		w.Snapshot(int64(60 - i))
		w.Facts.Hosts[0].Snapshots[i+1].Path, w.Facts.Hosts[0].Snapshots[i+1].Hazards = path, hazards[i]
	}
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b1", Created: w.Facts.At, Revision: 10, OnlineTargets: []string{"disk"}}})
	d := diagnose.Diagnose(w.Facts)
	const gitOps = "It may overwrite what was restored"
	wanted := map[string]string{"snapshot:hm1:/b/s.db": gitOps, "snapshot:hm1:/b/older.db": gitOps, "snapshot:hm1:/b/unread.db": "no time was left",
		"snapshot:hm1:/b/unasked.db": "were not checked", "vault:b1": "when it is fetched"}
	var text, md bytes.Buffer
	if err := Diagnosis(&text, d, w.Facts, Options{Verbose: true, Width: 400}); err != nil {
		t.Fatal(err)
	}
	if err := DiagnosisMarkdown(&md, d, w.Facts, Options{Width: 400}); err != nil {
		t.Fatal(err)
	}
	for id, want := range wanted {
		if got := textBelow(text.String(), "\n  ✓ "+id+"\n", "\n  · "+id+"\n"); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", id, want, got)
		}
	}
	if n := strings.Count(md.String(), "It may overwrite what was restored"); n < 3 || !strings.Contains(md.String(), "no time was left") {
		t.Errorf("Markdown shows the hazard %d times, want at least 3 and the unknown reason", n)
	}
	for _, c := range d.Candidates {
		b, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(b), `"hazards":[`) && !strings.Contains(string(b), `"hazardsUnknown":{`) {
			t.Errorf("%s has neither hazards nor hazardsUnknown: %s", c.ID, b)
		}
		if c.HazardsUnknown != nil && c.HazardsUnknown.Format == "" {
			t.Errorf("%s: %s", c.ID, c.HazardsUnknown.Key)
		}
	}
}

// textBelow returns the text below a candidate's line, up to the next candidate.
func textBelow(text string, heads ...string) string {
	for _, h := range heads {
		if _, rest, ok := strings.Cut(text, h); ok {
			for _, end := range []string{"\n  · ", "\n  ✓ ", "\n\n"} {
				if part, _, ok := strings.Cut(rest, end); ok && len(part) < len(rest) {
					rest = part
				}
			}
			return rest
		}
	}
	return ""
}
