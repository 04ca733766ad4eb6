package i18n

import (
	"fmt"
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestLines: a form is found by its English, which therefore has to stand in the sources, and
// takes the same arguments in Chinese.
func TestLines(t *testing.T) {
	written := map[string]bool{}
	for dir, src := range readSources(t) {
		src.each(func(n ast.Node) {
			if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING && !strings.HasSuffix(dir, "say") {
				text, _ := strconv.Unquote(lit.Value) // it has been parsed
				written[text] = true
			}
		})
	}
	for en, zh := range lines {
		var args []any
		for _, verb := range regexp.MustCompile(`%[sdv]`).FindAllString(en, -1) {
			args = append(args, map[string]any{"%s": "x", "%v": "x", "%d": 1}[verb])
		}
		if got := fmt.Sprintf(zh, args...); !written[en] || !han(zh) || strings.Contains(got, "%!") || strings.Count(en, "\n") != strings.Count(zh, "\n") {
			t.Errorf("%q (in the sources: %v) becomes %q", en, written[en], got)
		}
	}
}
