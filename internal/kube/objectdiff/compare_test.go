package objectdiff_test

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func born() time.Time { return time.Date(2026, 2, 3, 4, 5, 6, 0, time.UTC) }

// stream returns a Stream of the objects in the given order.
func stream(objects ...objectdiff.Entry) objectdiff.Stream {
	return func(_ context.Context, visit func(objectdiff.Entry) error) error {
		for _, o := range objects {
			if err := visit(o); err != nil {
				return err
			}
		}
		return nil
	}
}

func object(key, value string, revision int64) objectdiff.Entry {
	return objectdiff.Entry{Key: []byte(key), Value: []byte(value), CreateRevision: 1, ModRevision: revision}
}

func deployment(t *testing.T, generation int64, images ...string) objectdiff.Entry {
	t.Helper()
	c, err := typed.NewCodec()
	if err != nil {
		t.Fatal(err)
	}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "web", UID: "u", Generation: generation, CreationTimestamp: metav1.NewTime(born()),
		ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl", Time: &metav1.Time{Time: born().Add(time.Duration(generation) * time.Hour)}}},
	}}
	for _, i := range images {
		d.Spec.Template.Spec.Containers = append(d.Spec.Template.Spec.Containers, corev1.Container{Image: i})
	}
	d.Status.Replicas = int32(len(images)) //nolint:gosec // a handful
	value, err := c.Encode(d)
	if err != nil {
		t.Fatal(err)
	}
	return object("/registry/deployments/shop/web", string(value), generation)
}

func compare(t *testing.T, a, b objectdiff.Stream) []objectdiff.Change {
	t.Helper()
	var got []objectdiff.Change
	if _, err := objectdiff.Compare(t.Context(), a, b, func(c objectdiff.Change) error { got = append(got, c); return nil }); err != nil {
		t.Fatal(err)
	}
	return got
}

func TestWorkloadDetails(t *testing.T) {
	got := compare(t, stream(deployment(t, 1, "web:1", "proxy:1", "web:1")), stream(deployment(t, 2, "web:2")))
	want := []objectdiff.Change{{
		Kind: objectdiff.Changed, Key: "/registry/deployments/shop/web", Resource: "deployments", Namespace: "shop", Name: "web",
		A: &objectdiff.Version{CreateRevision: 1, ModRevision: 1, Kind: "Deployment", UID: "u", Created: born(), Written: born().Add(time.Hour), Images: []string{"web:1", "proxy:1"}},
		B: &objectdiff.Version{CreateRevision: 1, ModRevision: 2, Kind: "Deployment", UID: "u", Created: born(), Written: born().Add(2 * time.Hour), Images: []string{"web:2"}},
	}}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(objectdiff.Version{}), cmpopts.IgnoreFields(objectdiff.Version{}, "Bytes")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	var text strings.Builder
	if err := objectdiff.NewText(&text).Change(got[0]); err != nil || !strings.Contains(text.String(), "written 2026-02-03T06:05:06Z, images web:1 proxy:1 -> web:2\n") {
		t.Errorf("%v\n%s", err, text.String())
	}
	if same := compare(t, stream(deployment(t, 3, "web:1")), stream(deployment(t, 3, "web:2"))); !same[0].SameSpec {
		t.Error("same generation: got SameSpec = false, want true")
	}
}

// Changes that Kubernetes makes on its own are distinguished from those that need restoring.
func TestRoutine(t *testing.T) {
	pod := func(owners string) string {
		return `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","ownerReferences":[` + owners + `]}}`
	}
	sum, err := objectdiff.Compare(t.Context(), stream(), stream(
		object("/registry/configmaps/shop/c", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"c"}}`, 1), object("/registry/events/shop/e", "k8s:enc:aescbc:v1:key1:x", 1),
		object("/registry/leases/kube-system/l", "k8s:enc:aescbc:v1:key1:x", 1), object("/registry/pods/shop/of-a-set", pod(`{"uid":"s"}`), 1), object("/registry/pods/shop/p", pod(""), 1), object("compact_rev_key", "7", 1),
	), func(c objectdiff.Change) error {
		if want := c.Key != "/registry/configmaps/shop/c" && c.Key != "/registry/pods/shop/p"; c.Routine != want {
			t.Errorf("%s: routine is %t", c.Key, c.Routine)
		}
		return nil
	})
	if err != nil || sum.Routine != 4 || sum.Created != 6 {
		t.Errorf("got %+v, %v; want 6 created, 4 of them routine", sum, err)
	}
	if got := compare(t, stream(deployment(t, 3, "web:1")), stream(deployment(t, 3, "web:1", "x"))); !got[0].Routine {
		t.Error("status change: got Routine = false, want true")
	}
	labelled := func(label string) objectdiff.Stream {
		return stream(object("/registry/example.org/things/t", `{"apiVersion":"example.org/v1","kind":"Thing","metadata":{"name":"t","generation":3,"labels":{"team":"`+label+`"}}}`, 1))
	}
	if got := compare(t, labelled("a"), labelled("b")); !got[0].SameSpec || got[0].Routine {
		t.Errorf("label change: got %+v, want the same spec but not routine", got[0])
	}
}

// A Velero archive has no revisions, which must not count as a difference.
func TestWithoutRevisions(t *testing.T) {
	o := object("/registry/configmaps/shop/c", "same", 7)
	if got := compare(t, stream(o), stream(objectdiff.Entry{Key: o.Key, Value: o.Value})); len(got) > 0 {
		t.Errorf("got changes %+v, want none", got)
	}
}

// An object that cannot be decrypted on one side is unchanged if its revision is the same.
func TestUnreadableObjects(t *testing.T) {
	closed := func(key string, revision int64) objectdiff.Entry {
		o := object(key, "", revision)
		o.Unreadable = errors.New("no key opens it")
		return o
	}
	got := compare(t, stream(closed("/registry/secrets/a/same", 5), closed("/registry/secrets/a/written", 5)),
		stream(object("/registry/secrets/a/same", "k8s:enc:aescbc:v1:key1:x", 5), closed("/registry/secrets/a/written", 6)))
	if len(got) != 1 || got[0].Name != "written" || got[0].B.Unreadable != "no key opens it" {
		t.Errorf("got %+v, want only the rewritten secret", got)
	}
}

func TestUnreadableObjectsAreComparedByChecksum(t *testing.T) {
	for _, c := range []struct {
		a, b    uint32
		changes int
	}{{1, 1, 0}, {1, 2, 1}, {0, 2, 0}, {1, 0, 0}} {
		intact, damaged := object("/registry/configmaps/a/c", "{}", 5), object("/registry/configmaps/a/c", "", 5)
		intact.Checksum, damaged.Checksum, damaged.Unreadable = c.a, c.b, errors.New("invalid protobuf")
		if got := compare(t, stream(intact), stream(damaged)); len(got) != c.changes {
			t.Errorf("checksums %d and %d: got %+v, want %d changes", c.a, c.b, got, c.changes)
		}
	}
}

func TestTextMarksOnlyRecreatedObjects(t *testing.T) {
	for created, want := range map[int64]bool{1: false, 2: true} {
		after := deployment(t, 2, "web:2")
		after.CreateRevision = created
		var text strings.Builder
		err := objectdiff.NewText(&text).Change(compare(t, stream(deployment(t, 1, "web:1")), stream(after))[0])
		if err != nil || strings.Contains(text.String(), "recreated") != want {
			t.Errorf("created at revision %d: got %q, %v", created, text.String(), err)
		}
	}
}

// A stream that fails or is out of order must not make objects look deleted.
func TestBrokenStreams(t *testing.T) {
	whole := stream(object("a", "", 1), object("b", "", 1), object("c", "", 1))
	broken := func(ctx context.Context, visit func(objectdiff.Entry) error) error {
		return errors.Join(stream(object("a", "", 1))(ctx, visit), errors.New("the disk is gone"))
	}
	for _, tt := range []struct {
		name, want string
		b          objectdiff.Stream
	}{
		{"broken off", "compare: the disk is gone", broken},
		{"disordered", `compare: "a" comes after "b": the keys are not in ascending order`, stream(object("b", "", 1), object("a", "", 1))},
	} {
		deleted := 0
		_, err := objectdiff.Compare(t.Context(), whole, tt.b, func(c objectdiff.Change) error {
			if c.Kind == objectdiff.Deleted && c.Key > "a" {
				deleted++
			}
			return nil
		})
		if err == nil || err.Error() != tt.want || deleted > 0 {
			t.Errorf("%s: got %d deleted, %v; want none and %q", tt.name, deleted, err, tt.want)
		}
	}
	stop := errors.New("enough")
	if _, err := objectdiff.Compare(t.Context(), whole, stream(), func(objectdiff.Change) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("got %v, want the callback's error", err)
	}
}

// A name or an image that looks like a formula must not be evaluated by a spreadsheet.
func TestCSVEscapesFormulas(t *testing.T) {
	var out bytes.Buffer
	w := objectdiff.NewCSV(&out)
	for _, i := range []string{"web:1", `=HYPERLINK("http://example.org","x")`, "+1", "-1", "@a", "\tb", "\rc", "a;=1+1", "a\xff", "grün", "two\nlines", `a "quoted", b`} {
		o := objectdiff.Change{Kind: objectdiff.Created, Name: i, B: &objectdiff.Version{ModRevision: 7, Images: []string{i}}}
		if err := w.Change(o); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Summary(objectdiff.Summary{}); err != nil {
		t.Fatal(err)
	}
	lines, err := csv.NewReader(&out).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	got := []string{}
	for _, l := range lines {
		if l[3] != strings.Replace(l[10], "images_b", "name", 1) {
			t.Errorf("name %q, image %q", l[3], l[10])
		}
		got = append(got, l[3])
	}
	want := []string{"name", "web:1", `'=HYPERLINK("http://example.org","x")`, "'+1", "'-1", "'@a", `\tb`, `\rc`, "a;'=1+1", `a\xff`, "grün", `two\nlines`, `a "quoted", b`}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if l := fmt.Sprint(lines[1]); l != "[created   web:1    false false  web:1  7   ]" {
		t.Errorf("unexpected first row %s", l)
	}
}
