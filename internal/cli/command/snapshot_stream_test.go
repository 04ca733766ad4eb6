package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// TestJSONPageStreams checks that streamed documents have exactly the fields of their types.
func TestJSONPageStreams(t *testing.T) {
	var changes, keys bytes.Buffer
	d, k := objectdiff.NewJSON(&changes), jsonList{w: &keys}
	if err := errors.Join(d.Change(objectdiff.Change{Key: "a"}), d.Summary(objectdiff.Summary{}), k.line(KeyLine{Key: "a"}), k.end()); err != nil {
		t.Fatal(err)
	}
	var comparison struct {
		Kind string
		objectdiff.Document
	}
	var list struct {
		Kind string
		KeyList
	}
	for text, into := range map[*bytes.Buffer]any{&changes: &comparison, &keys: &list} {
		r := json.NewDecoder(text)
		r.DisallowUnknownFields()
		if err := r.Decode(into); err != nil {
			t.Error(err)
		}
	}
	if comparison.Kind != "SnapshotDiff" || len(comparison.Changes) != 1 || list.Kind != "SnapshotKeys" || len(list.Keys) != 1 {
		t.Errorf("the streamed documents do not match their types: %+v, %+v", comparison, list)
	}
}
