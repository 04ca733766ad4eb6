package i18n

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
)

func decode(t *testing.T, stored string) (text Text) {
	t.Helper()
	if err := json.Unmarshal([]byte(stored), &text); err != nil {
		t.Fatal(err)
	}
	return text
}

// The file lists IDs that earlier versions have stored or sent. Never remove a line from it.
func TestStoredIDsRender(t *testing.T) {
	ids, err := os.ReadFile("testdata/stored_ids.txt")
	if err != nil {
		t.Fatal(err)
	}
	for id := range strings.FieldsSeq(string(ids)) {
		text := decode(t, fmt.Sprintf(`{"key": %q, "en": "outdated"}`, id))
		if english := text.String(); english == "outdated" || english == id {
			t.Errorf("%s is not in the catalog", id)
		}
		// A reworded message may lack its translation until the release.
		if os.Getenv("SALVOR_RELEASE") != "" && text.In(Chinese) == text.String() {
			t.Errorf("%s is not translated", id)
		}
	}
}

// A stored plan is compared with a new one, so decoding must restore every field.
func TestDecodingRestoresEveryMessage(t *testing.T) {
	for _, entry := range catalog() {
		for _, n := range []int{1, 2} {
			want := entry.With(n, 3, n)
			stored, err := json.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			if got := decode(t, string(stored)); !reflect.DeepEqual(got, want) {
				t.Errorf("got %#v, want %#v", got, want)
			}
		}
	}
}

func TestRewordedHintKeepsItsChinese(t *testing.T) {
	text := Text{Key: "nothing is lost: fix the cause, then run `salvor resume %s`", Args: []string{"a"}}
	if text.In(Chinese) == text.String() {
		t.Errorf("%q is not translated", text)
	}
}

func TestUnknownIDKeepsItsEnglish(t *testing.T) {
	text := decode(t, `{"key": "newer.message", "args": ["a"], "en": "a is 100%sure"}`)
	for _, l := range []Language{English, Chinese} {
		if got, want := text.In(l), "a is 100%sure"; got != want {
			t.Errorf("%s: got %q, want %q", l, got, want)
		}
	}
}

func TestEnglishNeedsNoCatalog(t *testing.T) {
	original := catalog
	t.Cleanup(func() { catalog = original })
	catalog = func() map[string]Entry {
		t.Error("the catalog was loaded")
		return nil
	}
	if got, want := New("test.left", "%s left", Errorf("%d {pod|pods}", 1)).String(), "1 pod left"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
