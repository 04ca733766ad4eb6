package undelete

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// listingOf lists deletions, given as for pool, the newest first.
func listingOf(t *testing.T, texts ...string) Listing {
	var r Recent
	for i, e := range pool(t, texts...).entries {
		r.Deleted = append(r.Deleted, Deleted{Decoded: *e.decoded, Revision: int64(len(texts) - i)})
	}
	return r.listing()
}

func TestListingGroupsNamespaces(t *testing.T) {
	l := listingOf(t, "- Secret shop/later", "- Namespace /shop", "- Secret shop/a", "- Secret shop/a", "- ConfigMap shop/kube-root-ca.crt", "- Secret other/b")
	var got []string
	for _, o := range l.Objects {
		got = append(got, fmt.Sprintf("%s %t %t %d", o.Name, o.Grouped, o.Routine, o.Contents))
	}
	want := []string{"later false false 0", "shop false false 1", "a true false 0", "kube-root-ca.crt false true 0", "b false false 0"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestExcerptHasCopyOfOneObject(t *testing.T) {
	l := listingOf(t, "- Service shop/web", "serving.knative.dev Service shop/web", "- Service other/web")
	for _, o := range l.Objects {
		e, err := l.Excerpt(t.Context(), nil, o)
		if err != nil || len(e.pool.entries) != 1 || e.pool.entries[0].Ref != o.Ref {
			t.Fatalf("got %+v, %v, want only %s", e, err, o)
		}
		d, _ := e.pool.get(t.Context(), e.pool.entries[0])
		if d.Body["modified"] = true; len(e.object.Body) > 0 {
			t.Errorf("the original became %v, want it unchanged", e.object.Body)
		}
	}
}

func TestExcerptIsLimited(t *testing.T) {
	texts := []string{"- Namespace /shop"}
	for i := range maxExcerptObjects {
		texts = append(texts, fmt.Sprint("- Secret shop/", i))
	}
	l := listingOf(t, texts...)
	if e, err := l.Excerpt(t.Context(), nil, l.Objects[0]); err != nil || e.pickErr == nil || e.object.Name != "shop" {
		t.Errorf("got %s, %v, %v, want the Namespace without a preview", e.object.Ref, e.pickErr, err)
	}
}

func TestWithholdValuesRedactsMessagesAboutAnyKind(t *testing.T) {
	const message = "bad URL postgres://app:tangerine@db/shop"
	p := Preview{Skipped: []recreate.Tried{{Ref: worklist.Ref{Kind: "ConfigMap"}, Why: recreate.WhyRefused, Detail: message,
		Notes: []i18n.Text{i18n.Stored("undelete.note.warning", message)}}}}
	p.WithholdValues()
	for _, got := range []string{p.Skipped[0].Detail, p.Skipped[0].DetailText.String(), p.Skipped[0].Notes[0].String()} {
		if !strings.Contains(got, "bad URL") || strings.Contains(got, "tangerine") {
			t.Errorf("got %q, want the message without the password", got)
		}
	}
}

func TestInstanceWithoutRevisionsIsItsUID(t *testing.T) {
	of := func(uid, tea string) instance {
		const object = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"prices","uid":%q},"data":{"tea":%q}}`
		return instanceOf("/registry/configmaps/shop/prices", fmt.Appendf(nil, object, uid, tea), 0)
	}
	if old, edited, recreated := of("a", "3"), of("a", "4"), of("b", "3"); old != edited || old == recreated {
		t.Errorf("got %v, edited %v and recreated %v, want only the last to differ", old, edited, recreated)
	}
}
