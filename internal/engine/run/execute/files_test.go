package execute

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// putting returns an action that installs a key over an existing one.
func putting(t *testing.T) (a action.PutFiles, key string) {
	t.Helper()
	dir := t.TempDir()
	key = filepath.Join(dir, "ca.key")
	f := bundle.File{Path: key, Data: []byte("of the backup"), Mode: 0o600, UID: os.Getuid(), GID: os.Getgid()}
	e := hostfiles.EntryOf(f)
	e.Replace = true
	a = action.PutFiles{Files: []hostfiles.Entry{e}, From: filepath.Join(dir, "brought"), Aside: filepath.Join(dir, "aside")}
	if err := errors.Join(os.WriteFile(key, []byte("theirs"), 0o600), install.Stage([]bundle.File{f}, a.From)); err != nil {
		t.Fatal(err)
	}
	return a, key
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if b, err := os.ReadFile(path); err != nil || string(b) != want {
		t.Errorf("%s contains %q, %v; want %q", path, b, err, want)
	}
}

// Both actions run twice, and also after a killed run. No key stays in the staging directory, and
// the first copy of a replaced file is never overwritten.
func TestPutFilesAndUndo(t *testing.T) {
	a, key := putting(t)
	state := func(x action.Action, want action.State) {
		t.Helper()
		if got, _, err := Done(t.Context(), Env{}, x); got != want || err != nil {
			t.Errorf("Done(%s) = %s, %v; want %s", x.Kind(), got, err, want)
		}
	}
	do := func(x action.Action) {
		t.Helper()
		if _, err := Do(t.Context(), permit.Grant(), Env{}, x, nil); err != nil {
			t.Fatal(err)
		}
	}
	state(a, action.No)
	if _, err := install.Put(a.Files, a.From, a.Aside, func(int) {}); err != nil { // as if killed before the cleanup
		t.Fatal(err)
	}
	state(a, action.No)
	do(a)
	state(a, action.Yes)
	if left, err := exists(a.From); left || err != nil {
		t.Errorf("the keys are left in %s: %v", a.From, err)
	}
	wantContent(t, key, "of the backup")
	if err := os.WriteFile(key, []byte("changed since"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := install.Stage([]bundle.File{{Path: key, Data: []byte("of the backup")}}, a.From); err != nil {
		t.Fatal(err)
	}
	do(a)
	wantContent(t, filepath.Join(a.Aside, key), "theirs")
	wantContent(t, filepath.Join(a.Aside, key)+".2", "changed since")
	back := action.Undo(a)[0]
	state(back, action.No)
	for range 2 {
		do(back)
		state(back, action.Yes)
		wantContent(t, key, "theirs")
	}
	wantContent(t, filepath.Join(a.Aside+".undone", key), "of the backup")
}

// This applies to both PutFiles and TakeFilesBack.
func TestIntegrationNoFileIsMovedUnderARunningEtcd(t *testing.T) {
	s := newStory(t)
	a, key := putting(t)
	for _, x := range []action.Action{a, action.Undo(a)[0]} {
		if _, err := Do(s.ctx, permit.Grant(), s.env(s.cfg.Members[0].Host), x, nil); err == nil || !strings.Contains(err.Error(), "is running etcd member") {
			t.Errorf("%s: got %v, want a refusal", x.Kind(), err)
		}
	}
	wantContent(t, key, "theirs")
}

func TestPutFilesDetectsMismatches(t *testing.T) {
	m := testHost{T: t}
	a, key := putting(t)
	m.once(a)
	nodetest.Write(t, a.Aside+".undone", "in the way")
	m.refuses(action.Undo(a)[0], a.Aside+".undone")
	wantContent(t, key, "of the backup")
	nodetest.Write(t, key, "changed since")
	m.is(a, action.No)
}
