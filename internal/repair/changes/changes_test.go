package changes

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestTrackerDropsFailedRequests(t *testing.T) {
	tracker := NewTracker(Scope{}, func(w walstream.Write) (Prior, error) { return Prior{[]byte("stored"), w.Guard != 5}, nil })
	var got []string
	for _, r := range []struct {
		guard int64
		value string
	}{{0, "exists"}, {4, "stale"}, {5, "a"}, {5, "too late"}, {0, "exists"}, {7, ""}, {9, "gone"}, {0, "b"}, {7, "stale"}, {11, "c"}} {
		request := walstream.Write{Key: []byte("/registry/configmaps/shop/a"), Value: []byte(r.value), Delete: r.value == "", Guard: r.guard}
		if w, tookEffect, err := tracker.Add(request, time.Time{}); err != nil {
			t.Fatal(err)
		} else if tookEffect {
			got = append(got, fmt.Sprintf("%s>%s", w.Before, w.After))
		}
	}
	if diff := cmp.Diff([]string{"stored>a", "a>", ">b", "b>c"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestSetUsers(t *testing.T) {
	noon := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	at := func(seconds float64) time.Time { return noon.Add(time.Duration(seconds * float64(time.Second))) }
	change := func(seconds float64, action Action) Change {
		return Change{At: at(seconds), Action: action, exact: action != Deleted, Object: worklist.Ref{Resource: "secrets", Namespace: "shop", Name: "db"}}
	}
	request := func(seconds float64, user, name string, writes bool) deletions.Request {
		return deletions.Request{At: at(seconds), User: user, Resource: "secrets", Namespace: "shop", Name: name, Writes: writes}
	}
	all := []Change{change(0, Changed), change(5, Changed), change(10, Changed), change(12, Deleted)}
	SetUsers(all, []deletions.Request{request(0.4, "alice", "db", true), request(0.5, "bob", "other", true),
		request(5.1, "alice", "db", true), request(5.2, "bob", "db", true), request(11, "carol", "", false)})
	for i, want := range []string{"alice", "", "", "carol"} {
		if all[i].User != want {
			t.Errorf("change %d: got the user %q, want %q", i, all[i].User, want)
		}
	}
}

func TestMergeKeepsTheOrderOfTheWrites(t *testing.T) {
	list := func(ids string) (all []Change) {
		for _, id := range ids {
			all = append(all, Change{ID: string(id), At: time.Unix(int64(id), 0)})
		}
		return all
	}
	for _, c := range [][3]string{{"abc", "bcd", "abcd"}, {"cd", "abcde", "abcde"}, {"ab", "de", "abde"}, {"zb", "zbc", "zbc"}, {"", "a", "a"}} {
		got := ""
		for _, change := range Merge(list(c[0]), list(c[1])) {
			got += change.ID
		}
		if got != c[2] {
			t.Errorf("%q and %q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestMergeKeepsTwoObjectsWithOneID(t *testing.T) {
	of := func(name string) []Change { return []Change{{ID: "a", Object: worklist.Ref{Name: name}}} }
	if got := Merge(of("web"), of("db")); len(got) != 2 {
		t.Errorf("got %+v, want both", got)
	}
}

func TestMergePrefersTheTrustedSource(t *testing.T) {
	untrusted, unknown := []Change{{ID: "a", UntrustedSigner: "key"}}, []Change{{ID: "a", Unknown: i18n.Verbatim("compacted")}}
	if got := Merge(untrusted, []Change{{ID: "a"}}); got[0].UntrustedSigner != "" {
		t.Errorf("got %+v, want the member's version", got)
	}
	if got := Merge(untrusted, unknown); got[0].UntrustedSigner == "" {
		t.Errorf("got %+v, want the only version with content, still untrusted", got)
	}
}

func TestDistinguishKeepsTheNewestID(t *testing.T) {
	all := []Change{{ID: "0123abcd"}, {ID: "0123abcd"}, {ID: "0123abcd"}}
	if Distinguish(all); len(byID(all)) != 3 || all[2].ID != "0123abcd" || !IsID(all[0].ID) {
		t.Errorf("got %+v, want three IDs, and the last unchanged", all)
	}
}

func TestControllersAccountsAreLeftOut(t *testing.T) {
	for name, want := range map[string]bool{"job-controller": false, "token-cleaner": false, "deployer": true} {
		account := `{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"namespace":"kube-system","name":"` + name + `"}}`
		if _, listed := Interpret(Write{Key: "/registry/serviceaccounts/kube-system/" + name, After: []byte(account)}, nil, nil); listed != want {
			t.Errorf("the creation of %s is listed: %v, want %v", name, listed, want)
		}
	}
}

func FuzzInterpret(f *testing.F) {
	const widget = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"uid":"1","managedFields":[{"manager":"m","fieldsV1":{"f:spec":{}}}]},"spec":%s}`
	f.Add(fmt.Appendf(nil, widget, `{"l":[{"name":"a"}]}`), fmt.Appendf(nil, widget, `{"l":"a\nb"}`))
	f.Add([]byte("k8s\x00"), []byte("null"))
	f.Add([]byte(`{"metadata":1}`), []byte(`{}`))
	f.Fuzz(func(t *testing.T, before, after []byte) {
		c, is := Interpret(Write{Key: "/registry/example.com/widgets/shop/a", Before: before, After: after, Replaces: 5}, nil, nil)
		if !is || !c.Unknown.IsZero() || c.Action != Changed {
			return
		}
		c.Describe()
		_, live, _ := c.versions()
		if r, err := Revert(live, []Change{c}, func(Change) bool { return true }, false); err != nil || len(r.Conflicts) > 0 {
			t.Errorf("the last change cannot be undone: %v, %v", r.Conflicts, err)
		}
	})
}
