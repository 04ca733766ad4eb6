package report

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func TestFetchedCopyIsListedAsItsOrigin(t *testing.T) {
	const copied, origin = "snapshot:m1:/fetched/replayed.db", "vault:newest@end"
	all := []selection.Candidate{{ID: copied, Origin: origin, Chosen: true}, {ID: origin}, {ID: "vault:old", Why: i18n.Textf("from %s", copied)}}
	got := namedSources(all)
	if len(got) != 2 || got[0].ID != origin || !got[0].Chosen || got[1].Why.String() != "from "+origin {
		t.Errorf("got %+v, want the copy as %s, and the old backup", got, origin)
	}
	if all[0].ID != copied || all[2].Why.String() != "from "+copied {
		t.Errorf("the diagnosis was changed: %+v", all)
	}
}
