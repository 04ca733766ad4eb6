// Package messages finds the English messages in Salvor's source, and keeps the PO files of
// package i18n in step with them.
package messages

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const module = "github.com/salvor-project/salvor/"

// Problem is a message that cannot be translated or stored as it is written.
type Problem struct {
	Pos  token.Pos
	Text string
}

// Extract returns the messages of a file: its constant i18n.Message literals, and what it passes to
// message functions. A message function is i18n.Plural, or any function of this module whose last
// parameters are "format string, args ...any". A parameter "id" before them is the message's ID.
func Extract(file *ast.File, info *types.Info) ([]i18n.Message, []Problem) {
	e := extractor{info: info}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.CallExpr:
			e.call(n)
		case *ast.CompositeLit:
			e.literal(n)
		}
	}
	return slices.DeleteFunc(e.messages, func(m i18n.Message) bool { return m.ID == "" && !HasWords(m.Format) }), e.problems
}

type extractor struct {
	info     *types.Info
	messages []i18n.Message
	problems []Problem
}

func (e *extractor) report(n ast.Node, problem string) {
	e.problems = append(e.problems, Problem{n.Pos(), problem})
}

// constant returns the value of a constant string expression.
func (e *extractor) constant(x ast.Expr) (string, bool) {
	if value := e.info.Types[x].Value; value != nil {
		return constant.StringVal(value), true
	}
	return "", false
}

func (e *extractor) literal(lit *ast.CompositeLit) {
	if e.info.TypeOf(lit).String() != module+"internal/base/i18n.Message" {
		return
	}
	fields := map[string]string{}
	for _, element := range lit.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok {
			fields[types.ExprString(field.Key)], _ = e.constant(field.Value)
		}
	}
	e.messages = append(e.messages, i18n.Message{ID: fields["ID"], Format: fields["Format"]})
}

func (e *extractor) call(call *ast.CallExpr) {
	fn := callee(call, e.info)
	if fn == nil || fn.Pkg() == nil {
		return
	}
	if name := fn.Pkg().Path() + "." + fn.Name(); name == "fmt.Errorf" || name == "errors.New" {
		e.report(call, name+" cannot be translated: use i18n.Errorf")
		return
	}
	own := strings.HasPrefix(fn.Pkg().Path(), module)
	id, formats := messageArguments(call, fn)
	for _, arg := range formats {
		format, isConstant := e.constant(arg)
		forwarded := !isConstant && types.ExprString(arg) == "format" && call.Ellipsis.IsValid()
		switch {
		case !own && forwarded:
			e.report(arg, "the format is passed to "+fn.Name()+" untranslated: use i18n.Textf")
		case !own && format != (i18n.Message{Format: format}).Key():
			e.report(arg, fn.Name()+" does not choose plurals: use i18n.Textf")
		case !own || forwarded:
		case !isConstant:
			e.report(arg, "the format is not a constant: pass an i18n.Text as an argument instead")
		case id != nil:
			e.withID(call, id, format)
		default:
			e.messages = append(e.messages, i18n.Message{Format: format})
		}
	}
}

var plainVerb = regexp.MustCompile(`%(\[\d+\])?[sdv%]`)

// withID adds a message with an ID, and checks its verbs, which go vet does not.
func (e *extractor) withID(call *ast.CallExpr, idArg ast.Expr, format string) {
	id, _ := e.constant(idArg)
	given := len(call.Args) - slices.Index(call.Args, idArg) - 2
	switch {
	case !i18n.IsID(id):
		e.report(idArg, `the ID is not a constant of the form "group.name"`)
	case strings.Contains(plainVerb.ReplaceAllString(format, ""), "%"):
		e.report(idArg, "a message with an ID takes only the verbs s, d and v")
	case !call.Ellipsis.IsValid() && slices.Max(append(arguments(format), 0)) > given:
		e.report(idArg, "the format uses more arguments than it is given")
	default:
		e.messages = append(e.messages, i18n.Message{ID: id, Format: format})
	}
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

// messageArguments returns the arguments of a call that are a message's ID and its formats.
func messageArguments(call *ast.CallExpr, fn types.Object) (id ast.Expr, formats []ast.Expr) {
	if fn.Pkg().Name() == "i18n" && fn.Name() == "Plural" {
		return nil, call.Args[1:]
	}
	signature, ok := fn.Type().Underlying().(*types.Signature)
	if !ok || !signature.Variadic() {
		return nil, nil
	}
	params := signature.Params()
	i := params.Len() - 2
	if i < 0 || params.At(i).Name() != "format" {
		return nil, nil
	}
	if i > 0 && params.At(i-1).Name() == "id" {
		id = call.Args[i-1]
	}
	return id, call.Args[i : i+1]
}
