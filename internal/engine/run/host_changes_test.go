package run

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The code that changes a host is in run/internal, which no other package can import. This test
// checks that no other package stops a process, container or unit directly.
func TestOnlyRunChangesHosts(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	looked, acting := 0, 0
	for _, top := range []string{"cmd", "internal"} {
		err := filepath.WalkDir(filepath.Join(root, top), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			rel, err := filepath.Rel(root, path)
			if err != nil {
				return err
			}
			found, err := hostChanges(path)
			switch looked++; {
			case err != nil:
				return err
			case strings.HasPrefix(rel, "internal/engine/run/internal/"):
				acting += len(found)
			case !isTestSupport(rel) && len(found) > 0:
				t.Errorf("%s: %s: this must be under internal/engine/run", rel, strings.Join(found, ", "))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if looked < 200 || acting < 4 {
		t.Errorf("checked %d files, and found %d such calls in run itself: the search is broken", looked, acting)
	}
}

// isTestSupport reports whether a path is demo or test code, which manages its own clusters.
func isTestSupport(path string) bool {
	return slices.ContainsFunc([]string{"internal/demo/", "test/", "sshtest/"}, func(part string) bool { return strings.Contains(path, part) })
}

// hostChanges returns the imports and calls in a file that could change a host directly.
func hostChanges(path string) ([]string, error) {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, i := range f.Imports {
		if name, _ := strconv.Unquote(i.Path.Value); strings.HasPrefix(name, "k8s.io/cri-api") && !strings.Contains(path, "internal/host/cri/") {
			out = append(out, "import of "+name)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		s, ok := call.Fun.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		of, _ := s.X.(*ast.Ident)
		switch name := s.Sel.Name; {
		case name == "FindProcess", name == "Kill" && of != nil && (of.Name == "syscall" || of.Name == "unix"),
			slices.Contains([]string{"StopContainer", "RemoveContainer", "StopPodSandbox", "RemovePodSandbox"}, name):
			out = append(out, name)
		case strings.HasPrefix(name, "Command") && of != nil && of.Name == "exec" && isSystemctlWrite(call):
			out = append(out, "systemctl")
		}
		return true
	})
	return out, nil
}

// isSystemctlWrite reports whether a call runs a systemctl command other than show and show-environment, which only read.
func isSystemctlWrite(call *ast.CallExpr) bool {
	var words []string
	ast.Inspect(call, func(n ast.Node) bool {
		if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
			word, _ := strconv.Unquote(l.Value)
			words = append(words, word)
		}
		return true
	})
	return slices.Contains(words, "systemctl") && !slices.Contains(words, "show") && !slices.Contains(words, "show-environment")
}
