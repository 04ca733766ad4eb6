package internal_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/salvor-project/salvor/"

// TestLayers enforces the layering rule of ARCHITECTURE.md: a package imports only from its own
// layer and from the layers listed below it.
func TestLayers(t *testing.T) {
	layers := documentedLayers(t)
	rank := func(pkg string) int { return slices.Index(layers, strings.Split(pkg, "/")[1]) }
	for pkg, imports := range productImports(t) {
		if rank(pkg) < 0 {
			t.Errorf("%s is not in any layer of ARCHITECTURE.md", pkg)
			continue
		}
		for _, imported := range imports {
			switch {
			case imported == "packaging": // only embedded files
			case isTestSupport(imported):
				t.Errorf("%s imports %s, which is only for tests", pkg, imported)
			case rank(imported) < rank(pkg):
				t.Errorf("%s imports %s from a higher layer", pkg, imported)
			}
		}
	}
	for _, layer := range layers {
		if _, err := os.Stat(layer); err != nil {
			t.Errorf("ARCHITECTURE.md lists a layer that does not exist: %v", err)
		}
	}
}

// TestEngineFollowsPipeline enforces the order in the engine that ARCHITECTURE.md lists: a package
// imports only from its own stage and from earlier ones.
func TestEngineFollowsPipeline(t *testing.T) {
	const engine = "internal/engine/"
	stages, all := documentedStages(t), productImports(t)
	stageOf := func(pkg string) int {
		for dir := strings.TrimPrefix(pkg, engine); dir != "."; dir = path.Dir(dir) {
			if stage, ok := stages[dir]; ok {
				return stage
			}
		}
		return -1
	}
	for pkg, imports := range all {
		if !strings.HasPrefix(pkg, engine) {
			continue
		}
		if stageOf(pkg) < 0 {
			t.Errorf("%s is not in the engine's order in ARCHITECTURE.md", pkg)
			continue
		}
		for _, imported := range imports {
			if strings.HasPrefix(imported, engine) && stageOf(imported) > stageOf(pkg) {
				t.Errorf("%s imports %s from a later stage", pkg, imported)
			}
		}
	}
	for dir := range stages {
		if _, err := os.Stat("engine/" + dir); err != nil {
			t.Errorf("ARCHITECTURE.md lists a stage that does not exist: %v", err)
		}
	}
}

// TestPurePackagesImportOnlyPurePackages complements the linter, which keeps I/O libraries out of
// these packages but cannot see what Salvor's own packages do.
func TestPurePackagesImportOnlyPurePackages(t *testing.T) {
	pure := []string{
		"internal/base/choice", "internal/base/cluster", "internal/base/cmdline", "internal/base/cron", "internal/base/i18n",
		"internal/base/i18n/zh", "internal/base/redact", "internal/base/substring", "internal/base/verdict", "internal/host/logscan",
		"internal/engine/diagnose", "internal/engine/diagnose/chain", "internal/engine/diagnose/rules", "internal/engine/diagnose/selection",
		"internal/engine/diagnose/internal/history", "internal/engine/diagnose/internal/view", "internal/engine/diagnose/upgrade",
		"internal/vault/catalog", "internal/vault/retention", "internal/vault/target",
	}
	all := productImports(t)
	for _, pkg := range pure {
		imports, ok := all[pkg]
		if !ok {
			t.Errorf("%s does not exist", pkg)
		}
		for _, imported := range imports {
			if !slices.Contains(pure, imported) {
				t.Errorf("%s imports %s, which can do I/O", pkg, imported)
			}
		}
	}
}

// TestHeavyLibrariesStayOut keeps the libraries that take longest to compile and link out of packages
// that do not need them, and out of those packages' tests.
func TestHeavyLibrariesStayOut(t *testing.T) {
	const (
		etcdServer      = "go.etcd.io/etcd/server/"
		embeddedEtcd    = "go.etcd.io/etcd/server/v3/embed"
		kubernetesTypes = "k8s.io/api/"
		allAPIVersions  = module + "internal/kube/api"
	)
	for _, rule := range []struct{ packages, without []string }{
		{[]string{"./base/...", "./engine/diagnose/...", "./engine/action", "./engine/plan", "./config", "./vault"}, []string{etcdServer, kubernetesTypes}},
		{[]string{"./engine/plan", "./engine/needs", "./engine/casefile", "./engine/report"}, []string{embeddedEtcd}},
		{[]string{"./kube/edit", "./host/distro", "./vault/bundle"}, []string{etcdServer, allAPIVersions}},
	} {
		list := exec.Command("go", append([]string{"list", "-test", "-deps", "-f", "{{range .Imports}}{{$.ImportPath}} imports {{.}}\n{{end}}"}, rule.packages...)...)
		list.Stderr = os.Stderr
		out, err := list.Output()
		if err != nil {
			t.Fatalf("list the dependencies of %s: %v", rule.packages, err)
		}
		for line := range strings.Lines(string(out)) {
			for _, library := range rule.without {
				if strings.HasPrefix(line, module) && strings.Contains(line, " imports "+library) {
					t.Errorf("%s must not depend on %s, but %s", rule.packages, library, strings.TrimSpace(line))
				}
			}
		}
	}
}

// documentedLayers returns the directories in the layer table of ARCHITECTURE.md, top layer first.
func documentedLayers(t *testing.T) []string {
	t.Helper()
	section := architectureSection(t, "Layers")
	var layers []string
	for _, m := range regexp.MustCompile("(?m)^\\| `([a-z]+)/` \\|").FindAllStringSubmatch(section, -1) {
		layers = append(layers, m[1])
	}
	return layers
}

// documentedStages maps each directory in the engine's order in ARCHITECTURE.md to its position.
func documentedStages(t *testing.T) map[string]int {
	t.Helper()
	stages, quoted := map[string]int{}, regexp.MustCompile("`([a-z/]+)`")
	for i, entry := range regexp.MustCompile(`(?m)^\d+\. [^:\n]+`).FindAllString(architectureSection(t, "Order in the engine"), -1) {
		for _, m := range quoted.FindAllStringSubmatch(entry, -1) {
			stages[m[1]] = i
		}
	}
	return stages
}

// architectureSection returns the text below a heading of ARCHITECTURE.md.
func architectureSection(t *testing.T, heading string) string {
	t.Helper()
	text, err := os.ReadFile("../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}

// productImports maps each package of the binary under internal to the Salvor packages it imports.
func productImports(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	err := fs.WalkDir(os.DirFS(".."), "internal", func(file string, _ fs.DirEntry, err error) error {
		pkg := path.Dir(file)
		if err != nil || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || isTestSupport(pkg) {
			return err
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), "../"+file, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		imports := all[pkg]
		for _, spec := range parsed.Imports {
			name, _ := strconv.Unquote(spec.Path.Value)
			if own, ok := strings.CutPrefix(name, module); ok && !slices.Contains(imports, own) {
				imports = append(imports, own)
			}
		}
		all[pkg] = imports
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// isTestSupport reports whether pkg exists only for tests.
func isTestSupport(pkg string) bool {
	return !strings.HasPrefix(pkg, "internal/") || strings.Contains(pkg, "/testdata/") ||
		strings.HasSuffix(pkg, "test") || path.Base(pkg) == "stories"
}
