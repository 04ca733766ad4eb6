package execute

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func mustExecutor(t testing.TB, a action.Action) executor {
	t.Helper()
	e, err := executorOf(a)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// Every action must have an executor, which must be its own.
func TestEveryActionHasAnExecutor(t *testing.T) {
	for _, a := range action.Each() {
		e, err := executorOf(a)
		if err != nil {
			t.Errorf("%T is missing in executorOf: %v", a, err)
		} else if e.Kind() != a.Kind() {
			t.Errorf("%T has the executor of %s", a, e.Kind())
		}
	}
}

// Any package can implement action.Action, but only the actions in action.Each may run.
func TestForeignActionsAreRefused(t *testing.T) {
	path := nodetest.Write(t, filepath.Join(t.TempDir(), "left-by-c1"), "data")
	foreign := struct{ action.Discard }{action.Discard{Path: path, Case: "c1"}}
	if _, err := Do(t.Context(), permit.Grant(), Env{}, foreign, nil); err == nil || !strings.Contains(err.Error(), "does not support action") {
		t.Errorf("Do: got %v, want a refusal", err)
	}
	if state, _, err := Done(t.Context(), Env{}, foreign); state != action.Unsure || err == nil {
		t.Errorf("Done: got %s, %v; want Unsure with an error", state, err)
	}
	wantContent(t, path, "data")
}
