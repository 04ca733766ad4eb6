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

// source is what the files of one package say of its types and constants.
type source struct {
	types  map[string]structure
	values []value
	// names are all other names that only who reads the code knows.
	names map[string]bool
}

// structure is a type with what its comments say.
type structure struct {
	text   string
	fields map[string]field
	// order has the names of the fields as they stand.
	order []string
}

// field is one field of a struct by its comment and its name in JSON.
type field struct {
	text, json string
	// any tells that its type is the struct's type parameter.
	any bool
}

// value is a constant whose value the code gives as it is.
type value struct {
	name, of, text string
	// is what it stands for: a text or a number.
	is string
}

// read parses the package of a folder. Files of tests tell of types alone: their
// constants are no part of any contract.
func read(dir string) (*source, error) {
	s := &source{types: map[string]structure{}, names: map[string]bool{}}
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
				s.structure(spec, comment(d, spec.Doc, spec.Comment))
			case *ast.ValueSpec:
				if !test && d.Tok == token.CONST {
					s.constant(spec, comment(d, spec.Doc, spec.Comment))
				}
			}
		}
	}
}

// comment is what stands over a declaration or behind it. What stands over a list of
// them is about the list.
func comment(of *ast.GenDecl, over, behind *ast.CommentGroup) string {
	if over == nil && !of.Lparen.IsValid() {
		over = of.Doc
	}
	if over == nil {
		over = behind
	}
	return plain(over)
}

// plain is the first paragraph of a comment. What stands below it is for who works on the
// code.
func plain(c *ast.CommentGroup) string {
	text, _, _ := strings.Cut(c.Text(), "\n\n")
	return strings.Join(strings.Fields(text), " ")
}

func (s *source) structure(spec *ast.TypeSpec, text string) {
	t := structure{text: text, fields: map[string]field{}}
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
				t.fields[n.Name] = field{text: plain(said), json: name, any: kind != nil && parameters[kind.Name]}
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
		v := value{name: n.Name, text: text, is: literal.Value}
		if literal.Kind == token.STRING {
			v.is, _ = strconv.Unquote(literal.Value)
		}
		if of != nil {
			v.of = of.Name
		}
		s.values = append(s.values, v)
	}
}
