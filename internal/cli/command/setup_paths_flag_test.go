package command

import (
	"os"
	"slices"
	"testing"
)

func TestPathsWithCommas(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"here", "one,two"} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for value, want := range map[string][]string{
		"/a,/b": {"/a", "/b"}, "a,b": {"a", "b"}, "/a,here": {"/a", "here"}, `"/a,b",/c`: {"/a,b", "/c"},
		"/srv/etcd,old": {"/srv/etcd,old"}, "one,two": {"one,two"}, `/a"b`: {`/a"b`}, "": nil,
	} {
		var got pathList
		if err := got.Set(value); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q (%v), want %q", value, got, err, want)
		}
	}
}
