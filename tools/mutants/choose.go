package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/packages"
)

// place is the position of a token that gremlins can mutate.
type place struct {
	file         string
	line, column int
}

// becomes returns the token that a kind of mutation replaces t with, or "" if it does not apply.
func becomes(t token.Token, kind string) string {
	swap := map[string]map[token.Token]token.Token{
		"ARITHMETIC_BASE":       {token.ADD: token.SUB, token.SUB: token.ADD, token.MUL: token.QUO, token.QUO: token.MUL, token.REM: token.MUL},
		"CONDITIONALS_BOUNDARY": {token.GEQ: token.GTR, token.GTR: token.GEQ, token.LEQ: token.LSS, token.LSS: token.LEQ},
		"CONDITIONALS_NEGATION": {token.EQL: token.NEQ, token.NEQ: token.EQL, token.GEQ: token.LSS, token.GTR: token.LEQ, token.LEQ: token.GTR, token.LSS: token.GEQ},
		"INCREMENT_DECREMENT":   {token.INC: token.DEC, token.DEC: token.INC},
		"INVERT_LOGICAL":        {token.LAND: token.LOR, token.LOR: token.LAND},
		"INVERT_NEGATIVES":      {token.SUB: token.ADD},
	}
	if to, ok := swap[kind][t]; ok {
		return to.String()
	}
	return ""
}

// places returns the tokens of a package that can be mutated without breaking the build. It omits
// string concatenation, which gremlins would turn into a subtraction.
func places(ctx context.Context, root string, s subject) (map[place]token.Token, error) {
	found, err := packages.Load(&packages.Config{Context: ctx, Dir: root,
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo | packages.NeedImports}, "./"+s.dir)
	if err != nil {
		return nil, err
	}
	out := map[place]token.Token{}
	for _, p := range found {
		if len(p.Errors) > 0 {
			return nil, p.Errors[0]
		}
		add := func(pos token.Pos, t token.Token) {
			at := p.Fset.Position(pos)
			if file, err := filepath.Rel(root, at.Filename); err == nil && s.has(file) {
				out[place{file, at.Line, at.Column}] = t
			}
		}
		for _, d := range declarations(p.Syntax) {
			ast.Inspect(d, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BinaryExpr:
					b, basic := p.TypesInfo.TypeOf(n.X).Underlying().(*types.Basic)
					if n.Op != token.ADD || !basic || b.Info()&types.IsString == 0 {
						add(n.OpPos, n.Op)
					}
				case *ast.IncDecStmt:
					add(n.TokPos, n.Tok)
				}
				return true
			})
		}
	}
	return out, nil
}

// declarations returns the functions in files. Other declarations only define limits and names, so
// they are not mutated.
func declarations(files []*ast.File) []*ast.FuncDecl {
	var out []*ast.FuncDecl
	for _, f := range files {
		for _, d := range f.Decls {
			if d, ok := d.(*ast.FuncDecl); ok {
				out = append(out, d)
			}
		}
	}
	return out
}

// pick selects the lines to mutate: changed lines first, then others, up to the sample size. The
// selection depends only on the text of the lines, so repeated runs try the same mutations.
func pick(root string, all map[place]token.Token, changed map[string]map[int]bool, sample int) (map[string]map[int]bool, error) {
	type line struct {
		file   string
		at     int
		tokens int
		order  string
	}
	texts := map[string][]string{}
	lines := map[place]*line{}
	for p, t := range all {
		if texts[p.file] == nil {
			b, err := os.ReadFile(filepath.Join(root, p.file))
			if err != nil {
				return nil, err
			}
			texts[p.file] = strings.Split(string(b), "\n")
		}
		key := place{file: p.file, line: p.line}
		if lines[key] == nil {
			sum := sha256.Sum256([]byte(p.file + "\n" + strings.TrimSpace(texts[p.file][p.line-1])))
			order := fmt.Sprintf("1 %x %s %d", sum, p.file, p.line)
			if changed[p.file][p.line] {
				order = "0" + order
			}
			lines[key] = &line{file: p.file, at: p.line, order: order}
		}
		for _, kind := range []string{"ARITHMETIC_BASE", "CONDITIONALS_BOUNDARY", "CONDITIONALS_NEGATION", "INCREMENT_DECREMENT", "INVERT_LOGICAL"} {
			if becomes(t, kind) != "" {
				lines[key].tokens++
			}
		}
	}
	var order []*line
	for _, l := range lines {
		order = append(order, l)
	}
	slices.SortFunc(order, func(a, b *line) int { return cmp.Compare(a.order, b.order) })
	out := map[string]map[int]bool{}
	n := 0
	for _, l := range order {
		if sample > 0 && n >= sample {
			break
		}
		if out[l.file] == nil {
			out[l.file] = map[int]bool{}
		}
		out[l.file][l.at] = true
		n += l.tokens
	}
	return out, nil
}

// changedLines returns the lines that differ from the base commit, including untracked files.
func changedLines(ctx context.Context, o options) (map[string]map[int]bool, error) {
	base, err := since(ctx, o)
	if err != nil {
		return nil, err
	}
	diff, err := output(ctx, o.root, "git", "-c", "core.quotePath=false", "diff", "-U0", "--no-color", "--no-ext-diff", "--src-prefix=a/", "--dst-prefix=b/", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	out := map[string]map[int]bool{}
	file := ""
	for l := range strings.Lines(diff) {
		l = strings.TrimRight(l, "\n")
		if name, ok := strings.CutPrefix(l, "+++ "); ok {
			file = strings.TrimPrefix(name, "b/")
			continue
		}
		if !strings.HasPrefix(l, "@@ ") {
			continue
		}
		_, to, _ := strings.Cut(l, "+")
		to, _, _ = strings.Cut(to, " ")
		first, count, several := strings.Cut(to, ",")
		from, n := number(first), 1
		if several {
			n = number(count)
		}
		for i := range n {
			mark(out, file, from+i)
		}
	}
	fresh, err := output(ctx, o.root, "git", "ls-files", "-o", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}
	for f := range strings.Lines(fresh) {
		f = strings.TrimSpace(f)
		b, err := os.ReadFile(filepath.Join(o.root, f))
		if err != nil {
			return nil, err
		}
		for i := range strings.Count(string(b), "\n") {
			mark(out, f, i+1)
		}
	}
	return out, nil
}

func mark(lines map[string]map[int]bool, file string, at int) {
	if lines[file] == nil {
		lines[file] = map[int]bool{}
	}
	lines[file][at] = true
}

func number(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}

// since returns the commit to compare with: the merge base with main or, on main, the parent commit.
func since(ctx context.Context, o options) (string, error) {
	if o.base != "" {
		return o.base, nil
	}
	head, err := output(ctx, o.root, "git", "rev-parse", "HEAD")
	if err != nil {
		return "", err
	}
	for _, main := range []string{"origin/main", "main"} {
		if at, err := output(ctx, o.root, "git", "merge-base", "HEAD", main); err == nil && at != head {
			return strings.TrimSpace(at), nil
		}
	}
	if _, err := output(ctx, o.root, "git", "rev-parse", "--verify", "HEAD^"); err == nil {
		return "HEAD^", nil
	}
	return "HEAD", nil
}
