package config

import (
	"flag"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

var update = flag.Bool("update", false, "regenerate the vault targets in the schema, the reference and package backup")

// serverKind describes a field of cluster.VaultTarget that configures a server.
type serverKind struct {
	key, definition, description string
	settings                     []serverSetting
}

type serverSetting struct {
	key, description string
	// constraint is the JSON Schema keyword that restricts the setting, with its value.
	constraint string
	required   bool
}

// TestVaultTargets checks everything that is generated from cluster.VaultTarget.
func TestVaultTargets(t *testing.T) {
	const schemaFile, referenceFile = "../../docs/salvor.schema.json", "../../docs/reference/configuration.md"
	kinds := serverKinds(t)
	for path, want := range map[string]string{
		schemaFile:                  schemaWithKinds(t, read(t, schemaFile), kinds),
		referenceFile:               referenceWithKinds(t, read(t, referenceFile), kinds),
		"../backup/target_kinds.go": kindsSource(t, kinds),
	} {
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if d := cmp.Diff(read(t, path), want); d != "" {
			t.Errorf("%s is out of date; run go test ./internal/config -run TestVaultTargets -update\n%s", path, d)
		}
	}
}

func serverKinds(t *testing.T) (kinds []serverKind) {
	t.Helper()
	comments := structComments(t, "../base/cluster")
	for _, field := range yamlFields(reflect.TypeFor[cluster.VaultTarget]()) {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		typ := field.Type.Elem()
		var target cluster.VaultTarget
		reflect.ValueOf(&target).Elem().FieldByIndex(field.Index).Set(reflect.New(typ))
		storage := cluster.VaultTarget{}.WithStorageOf(target).Storage()
		if storage.Kind != yamlName(field) || storage.Validate == nil {
			t.Fatalf("%s needs a storage method that sets Validate and the Kind %q", typ, yamlName(field))
		}
		if !strings.HasSuffix(field.Tag.Get("json"), ",omitempty") {
			t.Fatalf("VaultTarget.%s needs omitempty in its json tag, or the IDs of stored plans change", field.Name)
		}
		kind := serverKind{key: storage.Kind, definition: "vault" + field.Name, description: descriptionOf(t, typ.Name(), comments[typ.Name()])}
		for _, f := range yamlFields(typ) {
			kind.settings = append(kind.settings, serverSetting{
				key:         yamlName(f),
				description: descriptionOf(t, f.Name, comments[typ.Name()+"."+f.Name]),
				constraint:  constraintOf(t, f, storage.Files),
				required:    !strings.Contains(f.Tag.Get("yaml"), "omitempty"),
			})
		}
		kinds = append(kinds, kind)
	}
	return kinds
}

// structComments returns the doc comments of a package's structs and fields, by "Type" and "Type.Field".
func structComments(t *testing.T, dir string) map[string]string {
	t.Helper()
	comments := map[string]string{}
	paths, _ := filepath.Glob(dir + "/*.go")
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			decl, ok := d.(*ast.GenDecl)
			if !ok || decl.Tok != token.TYPE {
				continue
			}
			spec := decl.Specs[0].(*ast.TypeSpec)
			comments[spec.Name.Name] = decl.Doc.Text()
			for node := range ast.Preorder(spec) {
				if f, ok := node.(*ast.Field); ok && len(f.Names) == 1 {
					comments[spec.Name.Name+"."+f.Names[0].Name] = f.Doc.Text()
				}
			}
		}
	}
	return comments
}

// descriptionOf returns a comment's first paragraph without its subject: "Path is a file." becomes "A file."
func descriptionOf(t *testing.T, name, comment string) string {
	t.Helper()
	paragraph, _, _ := strings.Cut(comment, "\n\n")
	rest, ok := strings.CutPrefix(strings.Join(strings.Fields(paragraph), " "), name+" ")
	if !ok {
		t.Fatalf("%s needs a doc comment that begins with its name", name)
	}
	text := []rune(strings.TrimPrefix(rest, "is "))
	text[0] = unicode.ToUpper(text[0])
	return string(text)
}

func constraintOf(t *testing.T, f reflect.StructField, files []cluster.StorageFile) string {
	t.Helper()
	switch {
	case slices.ContainsFunc(files, func(file cluster.StorageFile) bool { return file.Field == yamlName(f) }):
		return `"$ref": "#/$defs/ownPath"`
	case f.Tag.Get("schema") != "":
		return fmt.Sprintf(`"$ref": "#/$defs/%s"`, f.Tag.Get("schema"))
	case f.Tag.Get("enum") != "":
		return fmt.Sprintf(`"enum": ["%s"]`, strings.ReplaceAll(f.Tag.Get("enum"), ",", `", "`))
	}
	name, ok := map[reflect.Kind]string{reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer"}[f.Type.Kind()]
	if !ok {
		t.Fatalf("%s is not a string, bool or int, so it needs a schema tag", f.Name)
	}
	return fmt.Sprintf(`"type": %q`, name)
}

const kindDefinition = `    %q: {
      "description": %q,
      "type": "object",
      "additionalProperties": false,
      "required": [%s],
      "properties": {
%s
      }
    },
`

func schemaWithKinds(t *testing.T, text string, kinds []serverKind) string {
	t.Helper()
	var keys, references, definitions string
	for _, k := range kinds {
		var required, properties []string
		for _, s := range k.settings {
			if s.required {
				required = append(required, strconv.Quote(s.key))
			}
			properties = append(properties, fmt.Sprintf(`        %q: { "description": %q, %s }`, s.key, withoutMarkdown(s.description), s.constraint))
		}
		keys += ", " + k.key
		references += fmt.Sprintf(`        %q: { "$ref": "#/$defs/%s" },`+"\n", k.key, k.definition)
		definitions += fmt.Sprintf(kindDefinition, k.definition, withoutMarkdown(k.description), strings.Join(required, ", "), strings.Join(properties, ",\n"))
	}
	text = replaceGroup(t, text, `Set exactly one of dir(.*) and removable`, keys)
	text = replaceGroup(t, text, `(?s)"vaultTarget": \{.*?"hosts":.*?\n(.*?) +"removable":`, references)
	return replaceGroup(t, text, `(?s)"vaultTarget": \{.*?\n    \},\n(.*?) +"vaultTier":`, definitions)
}

func withoutMarkdown(text string) string {
	return regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`).ReplaceAllString(strings.ReplaceAll(text, "`", ""), "$1")
}

func referenceWithKinds(t *testing.T, text string, kinds []serverKind) string {
	t.Helper()
	var keys, rows string
	for _, k := range kinds {
		keys += ", `" + k.key + "`"
		for _, s := range k.settings {
			required := "No"
			if s.required {
				required = "With `" + k.key + "`"
			}
			rows += fmt.Sprintf("| `vault.targets[].%s.%s` | %s | %s |\n", k.key, s.key, required, strings.ReplaceAll(s.description, "|", `\|`))
		}
	}
	text = replaceGroup(t, text, "set exactly one kind: `dir`(.*) or `removable`", keys)
	return replaceGroup(t, text, `(?m)((?:^\| .vault\.targets\[\]\.\w+\..*\n)+)`, rows)
}

// replaceGroup replaces the text that the pattern's first group matches.
func replaceGroup(t *testing.T, text, pattern, replacement string) string {
	t.Helper()
	at := regexp.MustCompile(pattern).FindStringSubmatchIndex(text)
	if at == nil {
		t.Fatalf("cannot find the generated text: nothing matches %s", pattern)
	}
	return text[:at[2]] + replacement + text[at[3]:]
}

const kindsFile = `// Code generated by "go test ./internal/config -run TestVaultTargets -update". DO NOT EDIT.

package backup

import (
%s)

// targetKinds returns the kinds of target that are on a server, by cluster.Storage.Kind.
func targetKinds() map[string]target.Kind {
	return map[string]target.Kind{
%s}
}
`

// kindsSource links each kind to its package, which cluster cannot import from the lowest layer.
func kindsSource(t *testing.T, kinds []serverKind) string {
	t.Helper()
	const vault = "github.com/salvor-project/salvor/internal/vault/"
	imports, entries := fmt.Sprintf("%q\n", vault+"target"), ""
	for _, k := range kinds {
		imports += fmt.Sprintf("%q\n", vault+k.key)
		entries += fmt.Sprintf("%q: %s.Kind(),\n", k.key, k.key)
	}
	source, err := format.Source(fmt.Appendf(nil, kindsFile, imports, entries))
	if err != nil {
		t.Fatal(err)
	}
	return string(source)
}
