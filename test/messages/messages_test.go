package messages

import (
	"flag"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

var update = flag.Bool("update", false, "rewrite the PO files to list the messages of the source")

const catalogDir = "../../internal/base/i18n/zh"

// TestEveryMessageIsTranslated checks the errors and lines of output. There is one PO file for each
// layer, and a message that several layers use is in the first. Package cli checks the help.
func TestEveryMessageIsTranslated(t *testing.T) {
	keys, used := map[string][]string{}, map[string]i18n.Message{}
	add := func(file string, all []i18n.Message) {
		for _, m := range all {
			if strings.Contains(m.Format, "%*") || strings.Contains(m.Format, "%-*") {
				t.Errorf("%s: %q has a variable width", file, m.Format)
			}
			key := m.Key()
			switch first, seen := used[key]; {
			case !seen:
				used[key], keys[file] = m, append(keys[file], key)
			case m.ID == "" && first.Format == key: // only m may have singular forms
				used[key] = m
			case m != first && (first.ID != "" || m.Format != key):
				t.Errorf("%s: the key %q stands for both %q and %q", file, key, first.Format, m.Format)
			}
		}
	}
	add("rules.po", rules.Messages())
	for _, pkg := range productPackages(t) {
		layer := strings.Split(strings.TrimPrefix(pkg.PkgPath, module), "/")[1]
		add(layer+".po", append(goMessages(t, pkg), templateMessages(t, pkg)...))
		checkEnumTexts(t, pkg)
	}
	if len(used) < 3000 {
		t.Fatalf("found only %d messages: the extraction is broken", len(used))
	}
	if t.Failed() {
		return // an update would drop the translations of the rejected messages
	}
	retired, err := Retired(catalogDir, used)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]i18n.Message{"retired.po": retired}
	for file := range keys {
		for _, key := range keys[file] {
			files[file] = append(files[file], used[key])
		}
	}
	if err := Sync(catalogDir, files, *update); err != nil {
		t.Error(err)
	}
}

// checkEnumTexts checks that the Text method of an enum mentions each of its constants.
func checkEnumTexts(t *testing.T, pkg *packages.Package) {
	for _, name := range pkg.Types.Scope().Names() {
		value, ok := pkg.Types.Scope().Lookup(name).(*types.Const)
		if !ok {
			continue
		}
		found, _, _ := types.LookupFieldOrMethod(value.Type(), false, pkg.Types, "Text")
		method, ok := found.(*types.Func)
		if !ok || method.Pkg() != pkg.Types {
			continue
		}
		mentioned := false
		for id, object := range pkg.TypesInfo.Uses {
			mentioned = mentioned || object == value && method.Scope().Contains(id.Pos())
		}
		if !mentioned {
			t.Errorf("%s: Text has no case for %s", pkg.Fset.Position(method.Pos()), name)
		}
	}
}

func goMessages(t *testing.T, pkg *packages.Package) (all []i18n.Message) {
	for _, file := range pkg.Syntax {
		found, problems := Extract(file, pkg.TypesInfo)
		for _, p := range problems {
			if pkg.Name != "i18n" {
				t.Errorf("%s: %s", pkg.Fset.Position(p.Pos), p.Text)
			}
		}
		all = append(all, found...)
	}
	return all
}

func templateMessages(t *testing.T, pkg *packages.Package) (all []i18n.Message) {
	paths, _ := filepath.Glob(filepath.Join(pkg.Dir, "*.html"))
	ofSections, _ := filepath.Glob(filepath.Join(pkg.Dir, "templates", "*", "*.html"))
	for _, path := range append(paths, ofSections...) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		formats, err := ExtractTemplate(path, string(text))
		if err != nil {
			t.Error(err)
		}
		for _, format := range formats {
			all = append(all, i18n.Message{Format: format})
		}
	}
	return all
}

func TestExtractTemplate(t *testing.T) {
	got, err := ExtractTemplate("a", `{{if .X}}{{t "one"}}{{else}}{{range .Y}}{{template "b" (t "two %s" (t "three"))}}{{end}}{{end}}{{define "b"}}{{with t "four"}}{{end}}{{end}}`)
	if want := []string{"one", "two %s", "three", "four"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	for _, text := range []string{`{{t .X}}`, `{{.X | t}}`, `{{t "%s and %s" .X}}`} {
		if _, err := ExtractTemplate("a", text); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

// productPackages returns the type-checked packages of the binary, sorted by path.
func productPackages(t *testing.T) []*packages.Package {
	t.Helper()
	graph, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps}, module+"cmd/salvor")
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for pkg := range packages.Postorder(graph) {
		if strings.HasPrefix(pkg.PkgPath, module+"internal/") {
			paths = append(paths, pkg.PkgPath)
		}
	}
	// The messages of platform-specific files must not depend on where the test runs.
	all, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax, Env: append(os.Environ(), "GOOS=linux")}, paths...)
	if err != nil || packages.PrintErrors(all) > 0 {
		t.Fatalf("cannot load the packages: %v", err)
	}
	slices.SortFunc(all, func(a, b *packages.Package) int { return strings.Compare(a.PkgPath, b.PkgPath) })
	return all
}

func TestCheckTranslation(t *testing.T) {
	for chinese, valid := range map[string]bool{
		"%s：%d%%": true, "%[2]d，%[1]s": true, "": false, "%s": false, "%s %d %s": false, "%s %d\n": false,
	} {
		if err := CheckTranslation("%s has %d", chinese); (err == nil) != valid {
			t.Errorf("CheckTranslation(%q) = %v, want valid = %t", chinese, err, valid)
		}
	}
}

func TestMissingTranslationFailsOnlyARelease(t *testing.T) {
	for release, fails := range map[string]bool{"": false, "1": true} {
		t.Setenv("SALVOR_RELEASE", release)
		if err := Sync(t.TempDir(), map[string][]i18n.Message{"a.po": {{Format: "a new message"}, {ID: "title.new",
			Format: "A new rule"}}}, true); (err != nil) != fails {
			t.Errorf("SALVOR_RELEASE=%s: got %v, want an error = %t", release, err, fails)
		}
	}
}

func TestOnlyUnusedIDsAreRetired(t *testing.T) {
	dir := t.TempDir()
	kept, gone := i18n.Message{ID: "a.kept", Format: "kept"}, i18n.Message{ID: "a.gone", Format: "gone"}
	po := render([]i18n.Message{kept, gone, {Format: "no ID"}}, nil)
	if err := os.WriteFile(filepath.Join(dir, "a.po"), []byte(po), 0o644); err != nil {
		t.Fatal(err)
	}
	if got, err := Retired(dir, map[string]i18n.Message{kept.ID: kept}); err != nil || !slices.Equal(got, []i18n.Message{gone}) {
		t.Errorf("got %v, %v, want %v", got, err, gone)
	}
}

func TestRulesUseChinesePunctuation(t *testing.T) {
	halfWidth := regexp.MustCompile(`\p{Han}[,:;!?]|[,:;!?]\p{Han}`)
	for _, m := range rules.Messages() {
		if found := halfWidth.FindString(m.With(slices.Repeat([]any{"x"}, 12)...).In(i18n.Chinese)); found != "" {
			t.Errorf("%s has half-width punctuation: %q", m.ID, found)
		}
	}
}
