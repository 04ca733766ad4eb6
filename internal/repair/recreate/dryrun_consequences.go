package recreate

import (
	"context"
	"slices"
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
	if set, found := t.plannedTarget(w); found {
		return t.Destroys(ctx, set, append(slices.Clip(t.Planned), w)...)
	}
	data, err := t.Destroys(ctx, w, t.Planned...)
	if err != nil || !data.IsZero() || one.result == nil {
		return data, err
	}
	w.To = one.result
	return t.Destroys(ctx, w, t.Planned...)
}

// plannedTarget returns the write of an autoscaler's StatefulSet if that comes first, as it does if it is the owner.
func (t *dryRun) plannedTarget(w Write) (Write, bool) {
	target, isAutoscaler := w.ScaledSet()
	if i := slices.IndexFunc(t.Planned, func(p Write) bool { return p.ID() == target.ID() }); isAutoscaler && i >= 0 {
		return t.Planned[i], true
	}
	return Write{}, false
}

// recordPlanned remembers the writes on which it depends whether a StatefulSet loses PVCs.
func (t *dryRun) recordPlanned(one Tried) {
	w, isWritten := one.write()
	switch {
	case !isWritten:
	case w.IsAutoscaler() && (isSetScaler(w.From) || isSetScaler(w.To)), w.From == nil && deletesClaims(w.To, "whenScaled"):
		t.Planned = append(t.Planned, w)
	case one.Data == DataKept && endsWithDigit(w.Name): // each batch repeats them, so only the names that can matter are sent
		t.Planned = append(t.Planned, Write{Ref: w.Ref})
	}
}

func endsWithDigit(name string) bool { return strings.TrimRight(name, "0123456789") != name }
