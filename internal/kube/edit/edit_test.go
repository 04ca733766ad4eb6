package edit

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestApplyAndReverse(t *testing.T) {
	const before = `{"big":9007199254740993,"list":[{"name":"a","v":1},{"name":"b","v":1}],"uid":"1"}`
	for _, x := range []struct {
		edit        Edit
		after, back string
	}{
		{Edit{Fields: []Field{Set(1, 2, "list", "name=b", "v")}}, strings.Replace(before, `"b","v":1`, `"b","v":2`, 1), before},
		{Edit{Fields: []Field{Set(nil, Object{"name": "c"}, "list", "name=c")}}, strings.Replace(before, `]`, `,{"name":"c"}]`, 1), before},
		{Edit{Fields: []Field{Set("another", "2", "uid"), Force(nil, "no", "such")}}, before, before},
		{Edit{Fields: []Field{Force(nil, "list")}, If: []Field{Force("2", "uid")}}, before, before},
		{Edit{Fields: []Field{Force(nil, "list"), Force(nil, "big"), Set("1", "2", "uid")}}, `{"uid":"2"}`, `{"uid":"1"}`},
	} {
		x.edit.Op = Change
		got, err := x.edit.ApplyToStored([]byte(before))
		if string(got) != x.after {
			t.Errorf("%v: got %s, %v; want %s", x.edit.Fields, got, err, x.after)
		}
		for _, e := range Reverse([]Edit{x.edit}) {
			got, err = e.ApplyToStored(got)
		}
		if string(got) != x.back {
			t.Errorf("%v reversed: got %s, %v; want %s", x.edit.Fields, got, err, x.back)
		}
	}
}

func TestNothingUnknownIsDropped(t *testing.T) {
	raw, _ := (&corev1.ConfigMap{Data: map[string]string{"a": "b"}}).Marshal()
	stored := func(more string) []byte {
		b, _ := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, Raw: slices.Concat(raw, []byte(more))}).Marshal()
		return append([]byte("k8s\x00"), b...)
	}
	e := Edit{Op: Change, Fields: []Field{Set("b", "c", "data", "a")}}
	if got, err := e.ApplyToStored(stored("")); !bytes.Contains(got, []byte(`"data":{"a":"c"},"kind":"ConfigMap"`)) {
		t.Errorf("got %s, %v; want the changed ConfigMap as JSON", got, err)
	}
	for _, value := range [][]byte{stored("\x78\x01"), []byte("k8s:enc:aescbc:v1:key:…")} {
		if got, err := e.ApplyToStored(value); err == nil {
			t.Errorf("%q: got %s, want an error", value, got)
		}
	}
	if got, err := e.ApplyToStored(nil); got != nil || err != nil {
		t.Errorf("missing object: got %s, %v; want nil", got, err)
	}
}
