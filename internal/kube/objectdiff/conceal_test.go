package objectdiff

import (
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/fielddiff"
)

func TestConcealedAtKeepsWhatMarksASecret(t *testing.T) {
	var object map[string]any
	err := json.Unmarshal([]byte(`{"kind":"Widget","spec":{"image":"web:1","login":{"name":"password","value":"hunter2"},
		"env":[{"name":"DB_PASSWORD","value":"hunter2"},{"name":"MODE","value":"fast"}],"embedded":{"kind":"Secret","data":{"a":"hunter2"}}}}`), &object)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path fielddiff.Path
		want string
	}{
		{fielddiff.ParsePath("spec", "image"), "web:1"},
		{fielddiff.ParsePath("spec", "env", "name=MODE", "value"), "fast"},
		{fielddiff.ParsePath("spec", "env", "name=DB_PASSWORD", "value"), hidden},
		{fielddiff.ParsePath("spec", "login", "value"), hidden},
		{fielddiff.ParsePath("spec", "embedded", "data", "a"), hidden},
	} {
		if got := c.path.Get(ConcealedAt(object, []fielddiff.Path{c.path})); got != c.want {
			t.Errorf("%s: got %v, want %s", c.path, got, c.want)
		}
	}
}
