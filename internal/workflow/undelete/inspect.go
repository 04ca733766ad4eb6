package undelete

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Inspection compares a former object with the cluster. It has no Secret values.
type Inspection struct {
	Now Presence
	// NowErr is why Now is unknown, unless the object is unreadable.
	NowErr error
	// Same is true if the object exists with the same content. Terminating is true if it is being deleted.
	Same, Terminating bool
	// Diff leads from the former object to the current one. If Now is unknown, it has only the former.
	Diff []objectdiff.Line
	// Unreadable is why there is no Diff.
	Unreadable i18n.Text
	// Preview is the dry run of restoring it, unless PreviewErr is set.
	Preview    Preview
	PreviewErr error
}

// Inspect reads the current object and makes a dry run. It takes no lock and changes nothing. A cluster
// that does not respond is reported in the result.
func (e Excerpt) Inspect(ctx context.Context, w *workflow.Workflow) (Inspection, error) {
	fleet, err := connect(w)
	if err != nil {
		return Inspection{}, err
	}
	defer fleet.Close()
	in := Inspection{Unreadable: e.object.Unreadable, PreviewErr: ErrNoAPI}
	var h *rpc.Host
	if h, in.NowErr = fleet.API(ctx); in.NowErr == nil {
		in.Preview, in.PreviewErr = e.dryRun(ctx, fleet)
	}
	if e.object.Body == nil {
		return in, nil
	}
	own := recreate.Tried{Ref: e.object.Ref}
	for _, t := range slices.Concat(in.Preview.Changes, in.Preview.Skipped) {
		if t.ID() == own.ID() {
			own = t // it has the version that the API server serves
		}
	}
	var live map[string]any
	if in.NowErr == nil {
		live, in.Now, in.NowErr = lookUp(ctx, fleet, h, own.Ref)
	}
	if in.NowErr != nil {
		live = e.object.Body
	} else if in.Now == Exists {
		in.Same = own.Why == recreate.WhySame || len(recreate.Differences(own.Ref, live, e.object.Body)) == 0
		in.Terminating = recreate.Terminating(live)
	}
	in.Diff, err = objectdiff.YAML(e.object.Body, live)
	return in, err
}

func (e Excerpt) dryRun(ctx context.Context, fleet *rpc.Fleet) (Preview, error) {
	if e.pickErr != nil {
		return Preview{}, e.pickErr
	}
	picked, err := e.pool.Pick(ctx, e.wanted)
	if err != nil {
		return Preview{}, err
	}
	p, err := DryRun(ctx, fleet, e.pool, picked, Choices{Conflict: recreate.Skip, Case: "preview"})
	p.WithholdValues()
	return p, err
}

// WithholdValues removes the differences, which are not redacted, and all that the API server said
// about a Secret. An admission webhook can quote its values in any encoding. Messages about other
// objects are redacted.
func (p *Preview) WithholdValues() {
	withholdValues(p.Changes)
	withholdValues(p.Skipped)
}

func withholdValues(all []recreate.Tried) {
	for i := range all {
		t := &all[i]
		t.Body, t.Differences, t.Invalid = nil, nil, ""
		if t.Why == recreate.WhyRefused && t.DetailText.IsZero() {
			t.DetailText = safeMessage(t.Kind, t.Detail)
			t.Detail = t.DetailText.String()
		}
		for j, note := range t.Notes {
			if note.Key == "undelete.note.warning" || note.Key == "undelete.note.untried" {
				t.Notes[j] = i18n.Stored(note.Key, safeMessage(t.Kind, strings.Join(note.Args, " ")))
			}
		}
	}
}

func safeMessage(kind, message string) i18n.Text {
	if kind == "Secret" {
		return i18n.Textf("(hidden, because it may quote the Secret; use --dry-run in a terminal)")
	}
	return i18n.Verbatim(string(redact.Secrets([]byte(message))))
}
