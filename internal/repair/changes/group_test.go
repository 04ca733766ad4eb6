package changes

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube/fielddiff"
)

// written returns the write of a ConfigMap, whose field manager has set the time.
func written(namespace, name, metadata, manager string, claimed, at time.Time, before []byte) Write {
	after := fmt.Appendf(nil, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":%q,"name":%q,"uid":"1",%s"creationTimestamp":%q,
		"managedFields":[{"manager":%q,"operation":"Update","time":%[4]q,"fieldsV1":{"f:data":{}}}]},"data":{"at":%[6]q}}`,
		namespace, name, metadata, claimed.Format(time.RFC3339), manager, at.String())
	return Write{Key: "/registry/configmaps/" + namespace + "/" + name, Before: before, After: after, At: at}
}

// listOf returns the changes as a list has them, without their values.
func listOf(writes ...Write) (all []Change) {
	for _, w := range writes {
		if c, isChange := Interpret(w, nil, nil); isChange {
			c.DropValues()
			all = append(all, c)
		}
	}
	return Arrange(all)
}

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func TestHelmUpgradeIsOneNamedGroup(t *testing.T) {
	const ofRelease = `"annotations":{"meta.helm.sh/release-name":"site","meta.helm.sh/release-namespace":"shop"},`
	write := func(seconds int, name, metadata, manager string) Write {
		at := noon.Add(time.Duration(seconds) * time.Second)
		return written("shop", name, metadata, manager, at, at, nil)
	}
	begins, ends := write(0, "sh.helm.release.v1.site.v7", "", "Helm"), write(90, "sh.helm.release.v1.site.v7", "", "Helm")
	ends.Before, ends.Replaces = begins.After, 5
	all := listOf(begins, write(1, "a", ofRelease, "helm"), write(2, "other", "", "kubectl-create"), write(60, "b", ofRelease, "helm"), ends, write(99, "c", ofRelease, "helm"))
	var got []string
	for _, c := range all {
		got = append(got, fmt.Sprint(c.Object.Name, " ", c.Group == all[0].Group, " ", c.GroupName))
	}
	if diff := cmp.Diff([]string{"a true Helm shop/site, revision 7", "other false ", "b true Helm shop/site, revision 7", "c false "}, got); diff != "" {
		t.Error(diff)
	}
	if some := Select(all, func(c Change) bool { return c.Object.Name == "a" }, true); len(some) != 1 || some[0].Group != "" {
		t.Errorf("got %+v, want one change without its group", some)
	}
}

func deletionOf(seconds int, namespace, name, metadata string) Write {
	at := noon.Add(time.Duration(seconds) * time.Second)
	w := written(namespace, name, metadata, "helm", at, at, nil)
	return Write{Key: w.Key, Before: w.After, Replaces: int64(seconds + 1), At: at}
}

func TestDeletionAfterARestoreIsNotPartOfTheNamespaces(t *testing.T) {
	namespace := Write{Key: "/registry/namespaces/shop", Before: []byte(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"}}`), Replaces: 1, At: noon}
	all := listOf(namespace, deletionOf(6, "shop", "a", ""), deletionOf(20, "shop", "b", ""), deletionOf(90, "shop", "a", ""))
	if len(all) != 4 || all[0].Group == "" || all[2].Group != all[0].Group || all[3].Group != "" {
		t.Errorf("got %+v, want a group of three and a single deletion", all)
	}
}

func TestHelmHistoryIsDeletedOnlyWithItsRelease(t *testing.T) {
	record := func(seconds, revision int, status string) Write {
		return deletionOf(seconds, "shop", fmt.Sprint("sh.helm.release.v1.site.v", revision), `"labels":{"status":"`+status+`"},`)
	}
	all := listOf(record(0, 1, "superseded"), record(100, 2, "superseded"), record(101, 3, "deployed"))
	if len(all) != 2 || all[0].Object.Name != "sh.helm.release.v1.site.v2" {
		t.Errorf("got %+v, want the revisions 2 and 3", all)
	}
}

func TestClaimedTimeMustFitTheWrite(t *testing.T) {
	for claimed, want := range map[time.Time]time.Time{noon.Add(-3 * time.Second): noon.Add(-3 * time.Second), noon.AddDate(6, 0, 0): noon, noon.AddDate(-1, 0, 0): noon} {
		if got := listOf(written("shop", "a", "", "kubectl-create", claimed, noon, nil))[0].At; !got.Equal(want) {
			t.Errorf("an object that claims %s is dated %s, want %s", claimed, got, want)
		}
	}
}

func TestCreationTimeSetsAMembersClock(t *testing.T) {
	var r memberReader
	r.advance("/registry/namespaces/shop", []byte(`{"apiVersion":"v1","kind":"Namespace","metadata":{"creationTimestamp":"2026-01-02T12:00:00Z"}}`), true)
	if !r.now.Equal(noon) {
		t.Errorf("got %s, want %s", r.now, noon)
	}
}

func TestEditWithoutATraceStaysListed(t *testing.T) {
	for age, isListed := range map[time.Duration]bool{time.Hour: true, time.Second: false} {
		w := written("shop", "a", "", "kube-controller-manager", noon.Add(-age), noon, nil)
		w.Replaces = 5
		if all := listOf(w); len(all) == 1 != isListed || isListed && all[0].Unknown.IsZero() {
			t.Errorf("the controller has written %s before: got %+v", age, all)
		}
	}
}

func TestItemsAreMatchedByTheirWholeName(t *testing.T) {
	set := map[string]any{`k:{"name":"web-sidecar"}`: map[string]any{}, `k:{"containerPort":80,"protocol":"TCP"}`: map[string]any{}}
	for step, want := range map[fielddiff.Step]bool{{Key: "name", Name: "web"}: false, {Key: "name", Name: "web-sidecar"}: true,
		{Key: "containerPort", Name: "80"}: true, {Key: "containerPort", Name: "8"}: false} {
		if owns(set, fielddiff.Path{step}) != want {
			t.Errorf("%v: want %v", step, want)
		}
	}
}
