package recreate

import (
	"context"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// write returns what is sent for an object. It returns false if the object is skipped, or has no content.
func (t Tried) write() (Write, bool) {
	if t.Change.IsEdit() {
		return EditOf(t.Body).AsWrite(t.Ref, t.Change), true
	}
	return Write{Ref: t.Ref, Edit: Edit{t.live, t.Body}, AsDeleted: t.asDeleted}, t.Change != "" && t.Body != nil
}

// judge names the data that a write destroys. A merge also keeps settings that its content lacks, so the result of
// its dry run counts too.
func (t *dryRun) judge(ctx context.Context, one Tried) (i18n.Text, error) {
	w, isWritten := one.write()
	if !isWritten {
		return i18n.Text{}, nil
	}
	data, err := t.Destroys(ctx, w, t.Planned...)
	if err != nil || !data.IsZero() || one.result == nil {
		return data, err
	}
	w.To = one.result
	return t.Destroys(ctx, w, t.Planned...)
}

// recordPlanned remembers the write of an autoscaler or a PVC for its StatefulSet, which follows it.
func (t *dryRun) recordPlanned(one Tried) {
	w, isWritten := one.write()
	switch {
	case !isWritten:
	case w.IsAutoscaler() && (isSetScaler(w.From) || isSetScaler(w.To)):
		t.Planned = append(t.Planned, w)
	case one.Data == DataKept && endsWithDigit(w.Name): // each batch repeats them, so only the names that can matter are sent
		t.Planned = append(t.Planned, Write{Ref: w.Ref})
	}
}

func endsWithDigit(name string) bool { return strings.TrimRight(name, "0123456789") != name }
