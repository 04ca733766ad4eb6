package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

func TestLargePreviewFitsOneScreen(t *testing.T) {
	p := undelete.Preview{Target: undelete.Target{Mode: worklist.Copy}}
	hazards := []recreate.Hazard{recreate.HazardJob, recreate.HazardAddress, recreate.HazardCloud, recreate.HazardFinalizer, recreate.HazardVolume}
	for i := range 300 {
		r := worklist.Ref{Kind: fmt.Sprint("CustomKind", i%40), Resource: "things", Namespace: fmt.Sprint("team-", i%9), Name: fmt.Sprint("object-", i)}
		claim := worklist.Ref{Kind: "PersistentVolumeClaim", Namespace: r.Namespace, Name: r.Name}
		p.Changes = append(p.Changes, recreate.Tried{Ref: r, Change: worklist.Created, Notes: []i18n.Text{i18n.Verbatim(r.Name)}},
			recreate.Tried{Ref: claim, Change: worklist.Created, Data: recreate.DataSnapshot, Detail: r.Name})
		p.Skipped = append(p.Skipped, recreate.Tried{Ref: r, Why: recreate.WhyChild}, recreate.Tried{Ref: r, Why: recreate.WhyHeld, Held: hazards[i%5]})
	}
	p.Skipped = append(p.Skipped, recreate.Tried{Ref: worklist.Ref{Kind: "PersistentVolumeClaim", Name: "data"}, Why: recreate.WhyRebind, Detail: "pv-old"},
		recreate.Tried{Ref: worklist.Ref{Kind: "Secret", Name: "key"}, Why: recreate.WhyRefused, Detail: "too weak"})
	var out strings.Builder
	err := showUndeletePreview(&console.UI{Out: &out, Err: &out}, &out, undelete.Pool{}, p, previewLines)
	inOrder := regexp.MustCompile(`(?s)VOLUMES.*pv-old.*HELD BACK: 300.*--release.*TO CREATE: 600.*too weak`)
	if err != nil || strings.Count(out.String(), "\n") > previewLines || !inOrder.MatchString(out.String()) {
		t.Errorf("got error %v, want at most %d lines that match %s:\n%s", err, previewLines, inOrder, &out)
	}
}

func TestHeldClaimHasReleaseHint(t *testing.T) {
	claim := worklist.Ref{Kind: "PersistentVolumeClaim", Namespace: "shop", Name: "data"}
	p := undelete.Preview{Skipped: []recreate.Tried{{Ref: claim, Why: recreate.WhyHeld, Held: recreate.HazardVolume}}}
	var out strings.Builder
	err := showUndeletePreview(&console.UI{Out: &out, Err: &out}, &out, undelete.Pool{}, p, previewLines)
	if want := "--release pvc/shop/data"; err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got error %v, want %q in:\n%s", err, want, &out)
	}
}
