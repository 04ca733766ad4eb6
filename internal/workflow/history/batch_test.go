package history

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/repair/changes"
)

func TestBatchKeepsTheOrderOfTheWrites(t *testing.T) {
	const shipped, total = 20*partWrites + 1, 30 * partWrites
	for _, startsEarly := range []bool{true, false} {
		var r reading
		b := batch{into: &r}
		for i := range total {
			w := changes.Write{Key: fmt.Sprint("/registry/example.org/widgets/shop/", i), After: []byte(`{"kind":"Widget"}`), Unshipped: i >= shipped}
			if b.add(w) && startsEarly {
				b.start()
			}
			if i == 3 {
				b.flush()
			}
		}
		if b.flush(); len(r.changes) != shipped || len(r.unshipped) != total-shipped {
			t.Fatalf("got %d changes and %d unshipped ones, want %d and %d", len(r.changes), len(r.unshipped), shipped, total-shipped)
		}
		for i, c := range append(r.changes, r.unshipped...) {
			if c.Object.Name != fmt.Sprint(i) {
				t.Fatalf("change %d is to %s", i, c.Object)
			}
		}
	}
}
