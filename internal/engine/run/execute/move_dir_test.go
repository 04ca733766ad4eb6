package execute

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
)

// makeDirs creates directories. Those whose name ends in "/" are empty, and the others contain a file.
func makeDirs(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		err := os.MkdirAll(filepath.Join(dir, name), 0o700)
		if !strings.HasSuffix(name, "/") {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name, "db"), []byte(name), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// The state depends only on which directories exist. An ambiguous state is Unsure, and nothing is
// changed.
func TestPutInPlaceStates(t *testing.T) {
	for _, c := range []struct {
		there []string
		want  action.State
		after string // the content of the live directory afterwards
		says  string
	}{
		{[]string{"new"}, action.No, "new", ""},
		{[]string{"live"}, action.Yes, "live", ""},
		{[]string{"new", "live/"}, action.No, "new", ""}, // a service manager has created it
		{[]string{"new", "live"}, action.Unsure, "live", "both"},
		{nil, action.Unsure, "", "neither"},
	} {
		dir := t.TempDir()
		makeDirs(t, dir, c.there...)
		a := action.PutInPlace{From: filepath.Join(dir, "new"), To: filepath.Join(dir, "live")}
		if got, raw, err := Done(t.Context(), Env{}, a); got != c.want || err != nil || !strings.Contains(string(raw), c.says) {
			t.Errorf("%v: done is %s (%s, %v), want %s", c.there, got, raw, err, c.want)
		}
		_, err := Do(t.Context(), permit.Grant(), Env{}, a, nil)
		if (err == nil) != (c.want != action.Unsure) || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v: got %v, want an error only if unsure", c.there, err)
		}
		if b, _ := os.ReadFile(filepath.Join(dir, "live", "db")); string(b) != c.after {
			t.Errorf("%v: %q is in place, want %q", c.there, b, c.after)
		}
	}
}

// A directory that appears there later was created by the recovery.
func TestSetAsideRecordsAbsence(t *testing.T) {
	dir := t.TempDir()
	env := Env{CaseDir: filepath.Join(dir, "case")}
	a := action.SetAside{From: filepath.Join(dir, "live"), To: filepath.Join(dir, "aside")}
	moved := func(raw json.RawMessage, err error) (m action.Moved) {
		t.Helper()
		if err = errors.Join(err, json.Unmarshal(raw, &m)); err != nil {
			t.Fatal(err)
		}
		return m
	}
	if m := moved(Do(t.Context(), permit.Grant(), env, a, nil)); !m.NothingThere() || m.Empty {
		t.Errorf("got %+v, want NothingThere", m)
	}
	makeDirs(t, dir, "live")
	state, raw, err := Done(t.Context(), env, a)
	if m := moved(raw, err); state != action.Yes || !m.NothingThere() {
		t.Errorf("got %s, %+v; want Yes and NothingThere", state, m)
	}
	if m := moved(Do(t.Context(), permit.Grant(), env, a, nil)); !m.NothingThere() {
		t.Errorf("second run: got %+v, want NothingThere", m)
	}
	if _, err := os.Stat(filepath.Join(dir, "live", "db")); err != nil {
		t.Errorf("the recovered directory was moved: %v", err)
	}
	for name, empty := range map[string]bool{"wiped/": true, "old": false} {
		makeDirs(t, dir, name, "wiped/member/")
		a := action.SetAside{From: filepath.Join(dir, name), To: filepath.Join(dir, "aside-"+strings.Trim(name, "/"))}
		for range 2 {
			if m := moved(Do(t.Context(), permit.Grant(), env, a, nil)); m.Empty != empty || m.NothingThere() {
				t.Errorf("%s: got %+v, want Empty = %t", name, m, empty)
			}
		}
	}
}

// The data dir, its member directory and the WAL dir belong to the member. No other path does.
func TestUsesAnyPath(t *testing.T) {
	for path, want := range map[string]bool{"/d/m1": true, "/d/m1/": true, "/d/m1/member": true, "/wal/m1": true, "/d": false, "/d/m10": false, "/d/m1/other": false, ".": false} {
		if got := usesAnyPath("/d/m1", "/wal/m1/", []string{"/elsewhere", path}); got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
	if usesAnyPath("/d/m1", "", []string{"."}) {
		t.Error("an empty WAL dir matches the current directory")
	}
}

// The check covers the members on the action's own host.
func TestIntegrationNothingIsMovedUnderARunningMember(t *testing.T) {
	s := newStory(t)
	m := s.member("m1")
	a := action.SetAside{From: m.DataDir, To: m.DataDir + ".aside"}
	if _, err := Do(s.ctx, permit.Grant(), s.env(m.Host), a, nil); err == nil || !strings.Contains(err.Error(), "is still running member m1") {
		t.Errorf("got %v, want a refusal", err)
	}
	if _, err := os.Stat(m.DataDir); err != nil {
		t.Error(err)
	}
	makeDirs(t, filepath.Dir(m.DataDir), "beside")
	s.twice(m.Host, action.SetAside{From: filepath.Join(filepath.Dir(m.DataDir), "beside"), To: a.To})
}
