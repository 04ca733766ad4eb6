package jsondoc

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
)

// source holds the types and constants of one package, with their comments.
type source struct {
	types  map[string]typeDecl
	values []value
	// names holds the names of functions and constants, which mean nothing to readers of the page.
	names map[string]bool
}

// typeDecl is a type declaration with its comments.
type typeDecl struct {
	text   string
	fields map[string]field
	// order lists the field names in declaration order.
	order []string
}

// field holds the comment and the JSON name of a struct field.
type field struct {
	text, json string
	// any is set if the field's type is a type parameter of the struct.
	any bool
}

// value is a constant that is declared with a literal.
type value struct {
	name, of, text string
	// literal is the constant's value: a string or a number.
	literal string
}

// read parses the package in a directory. Test files contribute types but not constants, because
// their constants are not part of any document.
func read(dir string) (*source, error) {
	s := &source{types: map[string]typeDecl{}, names: map[string]bool{}}
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("read comments: %w", err)
		}
		for _, d := range file.Decls {
			s.declaration(d, strings.HasSuffix(path, "_test.go"))
		}
	}
	return s, nil
}

func (s *source) declaration(d ast.Decl, test bool) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		s.names[d.Name.Name] = true
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				s.addType(spec, comment(d, spec.Doc, spec.Comment))
			case *ast.ValueSpec:
				if !test && d.Tok == token.CONST {
					s.constant(spec, comment(d, spec.Doc, spec.Comment))
				}
			}
		}
	}
}

// comment returns the doc comment or trailing comment of a declaration. The comment on a
// parenthesized group describes the group, so it is ignored.
func comment(of *ast.GenDecl, over, behind *ast.CommentGroup) string {
	if over == nil && !of.Lparen.IsValid() {
		over = of.Doc
	}
	if over == nil {
		over = behind
	}
	return firstParagraph(over)
}

// firstParagraph returns the first paragraph of a comment. Later paragraphs are for developers.
func firstParagraph(c *ast.CommentGroup) string {
	text, _, _ := strings.Cut(c.Text(), "\n\n")
	return strings.Join(strings.Fields(text), " ")
}

func (s *source) addType(spec *ast.TypeSpec, text string) {
	t := typeDecl{text: text, fields: map[string]field{}}
	parameters := map[string]bool{}
	if spec.TypeParams != nil {
		for _, p := range spec.TypeParams.List {
			for _, n := range p.Names {
				parameters[n.Name] = true
			}
		}
	}
	if fields, is := spec.Type.(*ast.StructType); is {
		for _, f := range fields.Fields.List {
			said := f.Doc
			if said == nil {
				said = f.Comment
			}
			tag := ""
			if f.Tag != nil {
				tag, _ = strconv.Unquote(f.Tag.Value)
			}
			name, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
			kind, _ := f.Type.(*ast.Ident)
			for _, n := range f.Names {
				t.fields[n.Name] = field{text: firstParagraph(said), json: name, any: kind != nil && parameters[kind.Name]}
				t.order = append(t.order, n.Name)
			}
		}
	}
	s.types[spec.Name.Name] = t
}

func (s *source) constant(spec *ast.ValueSpec, text string) {
	of, _ := spec.Type.(*ast.Ident)
	for i, n := range spec.Names {
		s.names[n.Name] = true
		if i >= len(spec.Values) {
			continue
		}
		literal, is := spec.Values[i].(*ast.BasicLit)
		if !is {
			continue
		}
		v := value{name: n.Name, text: text, literal: literal.Value}
		if literal.Kind == token.STRING {
			v.literal, _ = strconv.Unquote(literal.Value)
		}
		if of != nil {
			v.of = of.Name
		}
		s.values = append(s.values, v)
	}
}
