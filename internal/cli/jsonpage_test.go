package cli

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/test/jsondoc"
)

var update = flag.Bool("update", false, "regenerate json.md, commands.md, help.po and the output in the guides")

// TestJSONPage checks that docs/reference/json.md matches the document types. Its handwritten parts are in
// testdata/json.md.
func TestJSONPage(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "json.md"))
	if err != nil {
		t.Fatal(err)
	}
	page := jsondoc.Page{
		Module: "github.com/salvor-project/salvor", Root: filepath.Join("..", ".."),
		Documents: documents(), Forms: forms(), Lists: lists(), Names: names(),
	}
	whole, err := page.Write(string(text))
	if err != nil {
		t.Error(err)
	}
	for name, want := range jsondoc.Split(whole, "json") {
		path := filepath.Join("..", "..", "docs", "reference", name)
		if *update {
			check(t, os.MkdirAll(filepath.Dir(path), 0o755))
			check(t, os.WriteFile(path, []byte(want), 0o644))
		}
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("docs/reference/%s is out of date: run go test ./internal/cli -run TestJSONPage -update", name)
		}
	}
}

// TestJSONPageKinds checks that every kind that a command writes is documented.
func TestJSONPageKinds(t *testing.T) {
	told := map[string]bool{}
	for _, d := range documents() {
		told[d.Kind] = true
	}
	var files []string
	for _, pattern := range []string{"*.go", "*/*.go", "command/*/*.go"} {
		matches, err := filepath.Glob(pattern)
		check(t, err)
		files = append(files, slices.DeleteFunc(matches, func(path string) bool { return strings.HasSuffix(path, "_test.go") })...)
	}
	kind := regexp.MustCompile(`\.JSON\((?:[\w.]+, )?"(\w+)", ([^\n]*)`)
	found := 0
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range kind.FindAllStringSubmatch(string(text), -1) {
			found++
			if !told[m[1]] {
				t.Errorf("%s writes a %s, which is missing from documents()", path, m[1])
			}
			if strings.HasPrefix(m[2], "map[") {
				t.Errorf("%s writes a %s as a map: use a struct, so that its fields can be documented", path, m[1])
			}
		}
	}
	if found < 30 {
		t.Errorf("only %d documents were found: the search is broken", found)
	}
}

// TestJSONPageExitCodes checks that the handwritten table lists every exit code.
func TestJSONPageExitCodes(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("testdata", "json.md"))
	if err != nil {
		t.Fatal(err)
	}
	code, err := os.ReadFile(filepath.Join("exit", "exit.go"))
	if err != nil {
		t.Fatal(err)
	}
	all := regexp.MustCompile(`(?m)^\t\w+ += (\d+)$`).FindAllStringSubmatch(string(code), -1)
	for _, m := range all {
		if !strings.Contains(string(page), "\n| "+m[1]+" | ") {
			t.Errorf("the table of exit codes lacks %s", m[1])
		}
	}
	if len(all) < 11 {
		t.Errorf("only %d exit codes were found: the search is broken", len(all))
	}
}

// TestJSONPageForms checks that each form has the same fields as the custom JSON encoding that it
// documents.
func TestJSONPageForms(t *testing.T) {
	step := plan.Step{ID: "discard@m1", Host: "h", Action: action.Discard{}, Needs: []plan.StepID{"a"}, Optional: true, Why: []rules.Code{"b"}}
	for _, x := range []struct{ written, form any }{{step, stepForm{}}, {i18n.Stored("key", i18n.Stored("argument")), textForm{}}} {
		text, err := json.Marshal(x.written)
		if err != nil {
			t.Fatal(err)
		}
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(text, &fields); err != nil {
			t.Fatal(err)
		}
		form := reflect.TypeOf(x.form)
		for i := range form.NumField() {
			name, _, _ := strings.Cut(form.Field(i).Tag.Get("json"), ",")
			if _, ok := fields[name]; !ok {
				t.Errorf("%T does not write %q, which %s has", x.written, name, form)
			}
			delete(fields, name)
		}
		for name := range fields {
			t.Errorf("%T writes %q, which %s lacks", x.written, name, form)
		}
	}
}

// TestJSONPageChecks checks that the page lists the name of every check in package verify. The
// names are plain strings, so they are found by searching the source.
func TestJSONPageChecks(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "json", "case.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, chapter, _ := strings.Cut(string(page), "\n### Check\n")
	chapter, _, _ = strings.Cut(chapter, "\n#")
	files, err := filepath.Glob(filepath.Join("..", "engine", "verify", "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile(`(?:\b(?:passed|failed|unknown|skipped)\(|Name: )"([a-z-]+)"`)
	found := map[string]bool{}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, m := range name.FindAllStringSubmatch(string(text), -1) {
			if found[m[1]] = true; !strings.Contains(chapter, "`"+m[1]+"`") {
				t.Errorf("the check %s is missing from the comment of casefile.Check.Name", m[1])
			}
		}
	}
	if len(found) < 15 {
		t.Errorf("only %d checks were found: the search is broken", len(found))
	}
}
