// Package messages finds the English messages in Salvor's source, and keeps the PO files of
// package i18n in step with them. Its test fails if a message has no Chinese translation.
package messages

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

const module = "github.com/salvor-project/salvor/"

// Use is a message, or a problem, at a position in the source.
type Use struct {
	Pos  token.Pos
	Text string
}

// Extract returns the formats that a file passes to message functions, and the calls that would
// bypass translation. A message function is i18n.Plural, or any function of this module whose last
// parameters are "format string, args ...any".
func Extract(file *ast.File, info *types.Info) (formats, problems []Use) {
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		fn := callee(call, info)
		if fn == nil || fn.Pkg() == nil {
			return true
		}
		if name := fn.Pkg().Path() + "." + fn.Name(); name == "fmt.Errorf" || name == "errors.New" {
			problems = append(problems, Use{call.Pos(), name + " cannot be translated: use i18n.Errorf"})
			return true
		}
		own := strings.HasPrefix(fn.Pkg().Path(), module)
		for _, arg := range formatArguments(call, fn) {
			id, _ := arg.(*ast.Ident)
			forwarded := id != nil && id.Name == "format" && call.Ellipsis.IsValid()
			switch value := info.Types[arg].Value; {
			case !own && forwarded:
				problems = append(problems, Use{arg.Pos(), "the format is passed to " + fn.Name() + " untranslated: use i18n.Textf"})
			case own && value != nil:
				formats = append(formats, Use{arg.Pos(), constant.StringVal(value)})
			case own && !forwarded:
				problems = append(problems, Use{arg.Pos(), "the format is not a constant: pass an i18n.Text as an argument instead"})
			}
		}
		return true
	})
	return slices.DeleteFunc(formats, func(u Use) bool { return !HasWords(u.Text) }), problems
}

// callee returns the function, method or variable that a call names, or nil.
func callee(call *ast.CallExpr, info *types.Info) types.Object {
	fun := call.Fun
	if generic, ok := fun.(*ast.IndexExpr); ok {
		fun = generic.X
	}
	switch fun := fun.(type) {
	case *ast.Ident:
		return info.Uses[fun]
	case *ast.SelectorExpr:
		return info.Uses[fun.Sel]
	}
	return nil
}

// formatArguments returns the arguments of a call that are formats.
func formatArguments(call *ast.CallExpr, fn types.Object) []ast.Expr {
	if fn.Pkg().Name() == "i18n" && fn.Name() == "Plural" {
		return call.Args[1:]
	}
	signature, ok := fn.Type().Underlying().(*types.Signature)
	if !ok || !signature.Variadic() {
		return nil
	}
	if i := signature.Params().Len() - 2; i >= 0 && signature.Params().At(i).Name() == "format" {
		return call.Args[i : i+1]
	}
	return nil
}
