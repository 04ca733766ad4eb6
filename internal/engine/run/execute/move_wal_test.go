package execute

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
)

// The WAL is moved completely after an interruption at any point. Files that are not etcd's stay.
func TestWALMoveResumes(t *testing.T) {
	aside, place := action.SetAside{From: ".", To: "old", LogFiles: true}, action.PutInPlace{From: "new", To: ".", LogFiles: true}
	for _, x := range []struct {
		action action.Action
		before string
		state  action.State
		after  string
	}{
		{aside, "0.tmp 1.tmp 1.wal 1.wal.broken new/0.wal notes.tmp", action.No, "new/0.wal notes.tmp old/0.tmp old/1.tmp old/1.wal old/1.wal.broken"},
		{aside, "2.wal old.gathering/1.wal", action.No, "old/1.wal old/2.wal"},
		{aside, "0.wal old/1.wal", action.Yes, "0.wal old/1.wal"},
		{place, "new/1.wal new/2.wal notes.tmp", action.No, "1.wal 2.wal notes.tmp"},
		{place, "1.wal new.placing/2.wal", action.No, "1.wal 2.wal"},
		{place, "1.wal", action.Yes, "1.wal"},
		{place, "0.wal new/1.wal", action.Unsure, "0.wal new/1.wal"},
		{place, "old/1.wal", action.Unsure, "old/1.wal"},
	} {
		t.Chdir(t.TempDir())
		for name := range strings.FieldsSeq(x.before) {
			if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		if got, _, err := Done(t.Context(), Env{}, x.action); got != x.state || err != nil {
			t.Errorf("%s with %s: done is %s (%v), want %s", x.action.Kind(), x.before, got, err, x.state)
		}
		_, err := Do(t.Context(), permit.Grant(), Env{}, x.action, nil)
		state, _, _ := Done(t.Context(), Env{}, x.action)
		if got := filesHere(t); got != x.after || (err != nil) != (x.state == action.Unsure) || (state == action.Yes) != (err == nil) {
			t.Errorf("%s with %s: got %s (%s, %v), want %s", x.action.Kind(), x.before, got, state, err, x.after)
		}
	}
}

// The file is kept and reported, and its directory keeps the suffix for an unfinished move.
func TestForeignFileInNewWALDirIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	m, a := testHost{T: t}, action.PutInPlace{From: "new", To: ".", LogFiles: true}
	m.shell("mkdir new; touch new/1.wal new/notes")
	m.refuses(a, "new.placing")
	m.same("files", filesHere(t), "1.wal new.placing/notes")
	m.is(a, action.No)
}

func filesHere(t *testing.T) string {
	t.Helper()
	var files []string
	if err := filepath.WalkDir(".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, path)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return strings.Join(files, " ")
}
