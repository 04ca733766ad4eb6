package inuse

import "testing"

func TestMarkLastsUntilTheLastRelease(t *testing.T) {
	dir := t.TempDir()
	for _, release := range []func(){Mark(dir), Mark(dir)} {
		if !Marked(dir) {
			t.Error("a marked directory is not in use")
		}
		release()
	}
	if Marked(dir) {
		t.Error("a released directory is still in use")
	}
}
