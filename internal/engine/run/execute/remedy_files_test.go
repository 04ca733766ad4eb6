package execute

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/remedy"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

func TestEditFiles(t *testing.T) {
	const good = "apiVersion: v1\nkind: Pod\nmetadata:\n  name: kube-scheduler\nspec:\n  containers:\n  - command:\n    - kube-scheduler\n"
	const bad = good + "    - --port=0\n"
	dir, ctx := t.TempDir(), t.Context()
	manifest := filepath.Join(dir, "kube-scheduler.yaml")
	env := Env{Host: "cp-1", Config: cluster.Config{Hosts: []cluster.Host{{Name: "cp-1", StateDir: dir}}}}
	// run performs an action on a manifest, and checks the outcome.
	run := func(a action.Action, before, after, wantErr string) {
		t.Helper()
		if err := os.WriteFile(manifest, []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := mustExecutor(t, a).do(ctx, env, nil)
		state, _, _ := mustExecutor(t, a).done(ctx, env)
		if got, _ := os.ReadFile(manifest); string(got) != after || !strings.Contains(fmt.Sprint(err), wantErr) || (state == action.Yes) != (err == nil) {
			t.Fatalf("got %q, %v and done=%s; want %q and %s", got, err, state, after, wantErr)
		}
	}
	a := action.EditFiles{Aside: filepath.Join(dir, "aside"), Trouble: cluster.Trouble{Link: cluster.LinkControllers,
		Suspects: []cluster.Program{{Name: "kube-scheduler", Manifest: manifest, Fatal: true, Errors: []string{"unknown flag: --port"}}}}}
	run(a, bad, bad, "have changed since the plan") // the edit was not approved
	r, _ := remedy.Propose(ctx, setup.Host{Config: env.Config, Name: env.Host}, a.Trouble)
	a.Edits = r.Edits
	run(a, bad+"    - --v=2\n", bad+"    - --v=2\n", "have changed since the plan")

	env.Config.Members = []cluster.Member{{Name: "m", Host: "cp-1", DataDir: filepath.Join(dir, "etcd")}}
	run(a, bad, bad, "the data of m is no longer")
	env.Config.Members = nil

	run(a, bad, good, "<nil>")
	run(a, good, good, "<nil>")
	run(a, bad, good, "<nil>") // as after a kill before the write
	if kept, err := os.ReadFile(filepath.Join(a.Aside, manifest)); string(kept) != bad {
		t.Errorf("kept %q, %v; want the replaced manifest", kept, err)
	}
	run(action.Undo(a)[0], good+"# mine\n", good+"# mine\n", "something else has changed")
	run(action.Undo(a)[0], good, bad, "<nil>")
}
