package api

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestApplyAndReverse(t *testing.T) {
	const before = `{"big":9007199254740993,"list":[{"name":"a","v":1},{"name":"b","v":1}],"uid":"1"}`
	for _, x := range []struct {
		edit        edit.Edit
		after, back string
	}{
		{edit.Edit{Fields: []edit.Field{edit.Set(1, 2, "list", "name=b", "v")}}, strings.Replace(before, `"b","v":1`, `"b","v":2`, 1), before},
		{edit.Edit{Fields: []edit.Field{edit.Set(nil, edit.Object{"name": "c"}, "list", "name=c")}}, strings.Replace(before, `]`, `,{"name":"c"}]`, 1), before},
		{edit.Edit{Fields: []edit.Field{edit.Set("another", "2", "uid"), edit.Force(nil, "no", "such")}}, before, before},
		{edit.Edit{Fields: []edit.Field{edit.Force(nil, "list")}, If: []edit.Field{edit.Force("2", "uid")}}, before, before},
		{edit.Edit{Fields: []edit.Field{edit.Force(nil, "list"), edit.Force(nil, "big"), edit.Set("1", "2", "uid")}}, `{"uid":"2"}`, `{"uid":"1"}`},
	} {
		x.edit.Op = edit.Change
		got, err := StoredEdit(x.edit).Apply([]byte(before))
		if string(got) != x.after {
			t.Errorf("%v: got %s, %v; want %s", x.edit.Fields, got, err, x.after)
		}
		for _, e := range edit.Reverse([]edit.Edit{x.edit}) {
			got, err = StoredEdit(e).Apply(got)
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
	e := edit.Edit{Op: edit.Change, Fields: []edit.Field{edit.Set("b", "c", "data", "a")}}
	if got, err := StoredEdit(e).Apply(stored("")); !bytes.Contains(got, []byte(`"data":{"a":"c"},"kind":"ConfigMap"`)) {
		t.Errorf("got %s, %v; want the changed ConfigMap as JSON", got, err)
	}
	for _, value := range [][]byte{stored("\x78\x01"), []byte("k8s:enc:aescbc:v1:key:…")} {
		if got, err := StoredEdit(e).Apply(value); err == nil {
			t.Errorf("%q: got %s, want an error", value, got)
		}
	}
	if got, err := StoredEdit(e).Apply(nil); got != nil || err != nil {
		t.Errorf("missing object: got %s, %v; want nil", got, err)
	}
}
