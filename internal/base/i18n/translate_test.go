package i18n

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTranslate: an error is put together of many sentences, each with its own
// arguments; what other programs said stays.
func TestTranslate(t *testing.T) {
	Add("finding.test", "{subject}: nothing listens at {url}{ ({why})}.", "{subject}：{url} 上没有进程监听{（{why}）}。", "subject", "url", "why")
	defer delete(added, "finding.test")
	for text, want := range map[string]string{
		"salvor refuses to act: " + New("scenario.stopped", 1, 3).String():                       "salvor 拒绝操作: " + New("scenario.stopped", 1, 3).In(Chinese),
		"nothing is lost: `salvor resume /c/x` goes on, `salvor rollback /c/x` goes back":        "没有任何丢失：`salvor resume /c/x` 继续，`salvor rollback /c/x` 退回",
		"interrupted at step a@b on cp-1 (context canceled)":                                     "在 cp-1 的步骤 a@b 处被中断",
		New("finding.test", "cp-1", "https://x", "").String():                                    New("finding.test", "cp-1", "https://x", "").In(Chinese),
		"dial tcp 10.0.0.1:22: connect: no route to host":                                        "dial tcp 10.0.0.1:22: connect: no route to host",
		"read identity: read k: k can be read by others (mode 0644): chmod 600 it":               "读取私钥: 读取 k: k 可被其他用户读取（权限 0644）：请执行 chmod 600",
		"read tcp 10.0.0.1:22: a thread x: gone":                                                 "read tcp 10.0.0.1:22: a thread x: gone",
		"1: must be a mapping with the fields a\n2: must be a mapping with the fields b":         "1: 必须是映射，可用字段：a\n2: 必须是映射，可用字段：b",
		"verification failed: the cluster is not proven to be well any more: nothing is deleted": "验证未通过：已不能证明集群正常，不删除任何东西",
		"it looks different now; the control plane of cp-1 is disabled until `salvor recover`":   "现场情况已有变化；cp-1 的控制平面已停用，直到执行 `salvor recover`",
		"EOF; do not reboot cp-1, whose control plane could not be disabled: EOF":                "EOF；请勿重启 cp-1，其控制平面未能停用: EOF",
	} {
		if got := Translate(text, Chinese); got != want {
			t.Errorf("%s\nbecomes %s\nwant    %s", text, got, want)
		}
		if got := Translate(text, English); got != text {
			t.Errorf("in English %s\nbecomes %s", text, got)
		}
	}
}

// TestErrorTextsCanBeFilled: a verb such as %d matches nothing, and an argument that the
// Chinese leaves out is kept from the operator.
func TestErrorTextsCanBeFilled(t *testing.T) {
	for _, e := range slices.Concat(errorSentences(), clauses()) {
		en, strangeEN := highest(e.en)
		_, strangeZH := highest(e.zh)
		if len(strangeEN)+len(strangeZH) > 0 {
			t.Errorf("%q: verbs that nothing fills: %q %q", e.en, strangeEN, strangeZH)
		}
		args := []string{"<1>", "<2>", "<3>", "<4>"}[:en]
		for _, arg := range args {
			if got := fill(e.zh, args); !strings.Contains(got, arg) {
				t.Errorf("%q becomes %q, without argument %s", e.en, got, arg)
			}
		}
	}
}

// TestHintsAreTranslated reads what the commands tell people to do, and what they say of
// a wrong command line, and wants all of it in the catalogue.
func TestHintsAreTranslated(t *testing.T) {
	verbs := strings.NewReplacer("%q", `"X"`, "%s", "X", "%d", "1", "%v", "X", "%w", "X")
	commands := regexp.MustCompile("`[^`]*`|--[a-z-]+")
	english := regexp.MustCompile(`\b(the|an?|is|are|was|not?|it|its|of|to|in|on|and|or|with|has|give|use)\b`)
	all, found := readSources(t), 0
	for _, name := range []string{"cli", "workflow"} {
		src := all[filepath.Join("..", "..", "..", "internal", name)]
		src.each(func(n ast.Node) {
			for line := range strings.Lines(verbs.Replace(forTheOperator(n))) {
				found++
				got := Translate(strings.TrimSpace(line), Chinese)
				prose := commands.ReplaceAllString(got, "")
				if english.MatchString(prose) || !han(got) && strings.ContainsAny(prose, "aeiou") {
					t.Errorf("%s: not in Chinese: %s", src.fset.Position(n.Pos()), got)
				}
			}
		})
	}
	if found < 100 {
		t.Errorf("only %d hints were found", found)
	}
}

// forTheOperator gives the form of a hint or of a usage error; "" for any other node.
func forTheOperator(n ast.Node) string {
	var form ast.Expr
	switch n := n.(type) {
	case *ast.CallExpr:
		if fn, ok := n.Fun.(*ast.SelectorExpr); ok && fn.Sel.Name == "With" && len(n.Args) > 1 {
			form = n.Args[1]
		}
	case *ast.CompositeLit:
		if !strings.EqualFold(typeName(n.Type), "usageError") || len(n.Elts) != 1 {
			break
		}
		if call, ok := n.Elts[0].(*ast.CallExpr); ok && len(call.Args) > 0 {
			form = call.Args[0]
		}
	}
	lit, ok := form.(*ast.BasicLit)
	if !ok || lit.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(lit.Value) // it has been parsed
	return text
}
