package changes

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestIDMeansTheSameInEveryList(t *testing.T) {
	change := func(name string) Change {
		return Change{ID: idOf(Write{Key: "/registry/configmaps/shop/" + name, Replaces: 7}, ""), Object: worklist.Ref{Kind: "ConfigMap", Name: name}}
	}
	older, newer := change("c9537"), change("c20953")
	short := older.ShortID()
	if short != "e0574e9c" || short != newer.ShortID() {
		t.Fatalf("got the IDs %s and %s, want both to start as in earlier releases", older.ID, newer.ID)
	}
	narrow, wide := []Change{older}, []Change{older, newer}
	Distinguish(wide)
	if found := Find(wide, older.ID); len(found) != 1 || found[0].Object != older.Object {
		t.Errorf("the ID of %s selects %+v", older.Object, found)
	}
	for _, prefix := range []string{"", groupPrefix} {
		if got, err := Resolve(narrow, prefix+short); !IsID(prefix+short) || got != prefix+older.ID || err != nil {
			t.Errorf("got %q, %v, want the whole ID", got, err)
		}
		if got, err := Resolve(wide, prefix+newer.ID); !IsID(got) || got != prefix+newer.ID || err != nil {
			t.Errorf("got %q, %v, want the same ID", got, err)
		}
		_, err := Resolve(wide, prefix+short)
		for _, c := range wide {
			if err == nil || !strings.Contains(err.Error(), prefix+c.ID+" ("+c.Object.String()) {
				t.Errorf("got %v, want an error that offers %s", err, c.ID)
			}
		}
	}
	if got, err := Resolve(wide, "00000000"); got != "" || err != nil || IsID(short[1:]) || IsID(older.ID+"0") {
		t.Errorf("got %q, %v, want no match, and no ID of another length", got, err)
	}
}
