package action

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"strings"
	"testing"
)

// Every action type must be in the list that Decode uses, with a unique kind.
func TestAllListsEveryAction(t *testing.T) {
	known, names := map[string]bool{}, map[Kind]bool{}
	for _, a := range Each() {
		known[reflect.TypeOf(a).Name()] = true
		if names[a.Kind()] {
			t.Errorf("two actions have the kind %s", a.Kind())
		}
		names[a.Kind()] = true
	}
	files, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), ".go") || strings.HasSuffix(f.Name(), "_test.go") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), f.Name(), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range parsed.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || fn.Recv == nil || fn.Name.Name != "Kind" {
				continue
			}
			found++
			if id, ok := fn.Recv.List[0].Type.(*ast.Ident); !ok || !known[id.Name] {
				t.Errorf("%s: %v is missing in Each()", f.Name(), fn.Recv.List[0].Type)
			}
		}
	}
	if found != len(known) {
		t.Errorf("Each() lists %d actions, but the package has %d", len(known), found)
	}
}
