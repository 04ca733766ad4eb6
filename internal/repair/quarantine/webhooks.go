package quarantine

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// IgnoreWebhooks returns the edits that make a running cluster ignore the failures of some webhooks,
// until the wave Webhooks is lifted.
func IgnoreWebhooks(hooks []cluster.Webhook, now time.Time) []edit.Edit {
	fields, earlier := map[string][]edit.Field{}, map[string]string{}
	for _, w := range hooks {
		fields[w.Object] = append(fields[w.Object], edit.Set("Fail", "Ignore", "webhooks", "name="+w.Name, "failurePolicy"))
		earlier[w.Object] = w.Bypassed
	}
	p := &proposer{Present: Present{Now: now}, marked: map[edit.Ref]bool{}}
	for _, object := range slices.Sorted(maps.Keys(fields)) {
		kind, name, _ := strings.Cut(object, "/")
		ref := edit.Ref{Group: admission, Resource: strings.ToLower(kind) + "s", Name: name}
		if earlier[object] == "" {
			p.change(Webhooks, ref, whyEditWebhook(), fields[object]...)
		} else {
			p.Edits = append(p.Edits, edit.Edit{Op: edit.Change, Object: ref, Why: whyEditWebhook(), Fields: withUndoAdded(fields[object], earlier[object])})
		}
	}
	return p.Edits
}

// withUndoAdded returns fields plus the change that adds their reverse to an object that is in quarantine already.
// Otherwise a lift would release the object, and leave these webhooks failing open.
func withUndoAdded(fields []edit.Field, undoJSON string) []edit.Field {
	var undo []edit.Field
	_ = json.Unmarshal([]byte(undoJSON), &undo)                         // a lift could not use an invalid one
	all, _ := json.Marshal(append(undo, edit.ReverseFields(fields)...)) // cannot fail: the fields are plain data
	return append(fields, edit.Set(undoJSON, string(all), "metadata", "annotations", annotationUndo))
}
