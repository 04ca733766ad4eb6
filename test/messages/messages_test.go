package messages

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var update = flag.Bool("update", false, "rewrite the PO files to list the messages of the source")

// TestEveryMessageIsTranslated checks the errors and lines of output. There is one PO file for each
// layer, and a message that several layers use is in the first. Package cli checks the help.
func TestEveryMessageIsTranslated(t *testing.T) {
	files, seen := map[string][]string{}, map[string]bool{}
	for _, pkg := range productPackages(t) {
		name := strings.Split(strings.TrimPrefix(pkg.PkgPath, module), "/")[1] + ".po"
		for _, file := range pkg.Syntax {
			formats, problems := Extract(file, pkg.TypesInfo)
			for _, p := range problems {
				if pkg.Name != "i18n" {
					t.Errorf("%s: %s", pkg.Fset.Position(p.Pos), p.Text)
				}
			}
			for _, f := range formats {
				if i18n.Has(f.Text) || strings.Contains(f.Text, "%*") || strings.Contains(f.Text, "%-*") {
					t.Errorf("%s: %q is a message ID or has a variable width", pkg.Fset.Position(f.Pos), f.Text)
				}
				if !seen[f.Text] {
					seen[f.Text] = true
					files[name] = append(files[name], f.Text)
				}
			}
		}
	}
	if len(seen) < 1000 {
		t.Fatalf("found only %d messages: the extraction is broken", len(seen))
	}
	if err := Sync("../../internal/base/i18n/zh", files, *update); err != nil {
		t.Error(err)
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
