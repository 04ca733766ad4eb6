package jsontree

import (
	"reflect"
	"testing"

	utiljson "k8s.io/apimachinery/pkg/util/json"
)

var texts = []string{
	`null`, `true`, `false`, `0`, `-0`, `1`, `1.0`, `1e3`, `9007199254740993`, `9223372036854775808`, `1e999`, `"1"`, `"\u00e9\ud800\n"`, "\"a\xff\xfe\"",
	`[]`, `{}`, `[null]`, `[1,[2]]`, `[1,[3]]`, `{"a":null}`, `{"b":null}`, `{"a":{"b":1},"a":{"c":2}}`, " {\"a\":[{}]}\n",
	``, `{`, `[1`, `[1,]`, `{"a"}`, `{"a":}`, `{1:2}`, `{} {}`, `1 x`, `]`, `nul`,
}

func FuzzParseAgreesWithKubernetes(f *testing.F) {
	for _, text := range texts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var want any
		wantErr, input := utiljson.Unmarshal([]byte(text), &want), []byte(text)
		got, err := Parse(input)
		if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %#v, %v; want %#v, %v", text, got, err, want, wantErr)
		}
		if string(input) != text {
			t.Errorf("%q was modified", text)
		}
	})
}

func TestEqualAgreesWithReflect(t *testing.T) {
	values := func() []any {
		all := []any{map[string]any(nil), []any(nil), []string{"1"}, 1}
		for _, text := range texts {
			v, _ := Parse([]byte(text))
			all = append(all, v)
		}
		return all
	}
	for _, a := range values() {
		for _, b := range values() {
			if got := Equal(a, b); got != reflect.DeepEqual(a, b) {
				t.Errorf("%#v and %#v: got %v", a, b, got)
			}
		}
	}
}
