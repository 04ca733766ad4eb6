// Package patch parses a file of JSON patches (RFC 6902) and merge patches (RFC 7386), and applies them
// to Kubernetes objects. It does not decide which objects a patch applies to.
package patch

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"sync"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Target selects the objects of a patch. Only Kind is required.
type Target struct{ Kind, Namespace, Name, Selector string }

// Patch is one entry of a patch file.
type Patch struct {
	Target     Target
	operations jsonpatch.Patch
	merge      []byte
}

// maxObjectBytes is kube-apiserver's limit on the size of a request, and on what a JSON patch may copy.
const maxObjectBytes = 3 << 20

// maxPatches limits the entries of a file, because each is tried on every object.
const maxPatches = 1000

// limitCopies sets the library's limit, which is global.
var limitCopies = sync.OnceFunc(func() { jsonpatch.AccumulatedCopySizeLimit = maxObjectBytes })

// Parse reads a list of patches in YAML or JSON.
func Parse(text []byte) (all []Patch, err error) {
	limitCopies()
	entries, err := parseEntries(text)
	switch {
	case err != nil:
		return nil, err
	case len(entries) == 0:
		return nil, i18n.Errorf("the file has no patches")
	case len(entries) > maxPatches:
		return nil, i18n.Errorf("the file has %d patches, but the limit is %d", len(entries), maxPatches)
	}
	for _, e := range entries {
		p, err := e.compile()
		if err != nil {
			return nil, i18n.Errorf("patch %d: %w", len(all)+1, err)
		}
		all = append(all, p)
	}
	return all, nil
}

func (e entry) compile() (p Patch, err error) {
	p.Target = e.Target
	switch {
	case e.Target.Kind == "":
		return p, i18n.Errorf("target.kind is missing")
	case (len(e.Patch) == 0) == (len(e.Merge) == 0):
		return p, i18n.Errorf("specify either patch or merge")
	case len(e.Merge) > 0:
		p.merge, err = json.Marshal(e.Merge)
		return p, err
	}
	for _, operation := range e.Patch {
		if err := checkOperation(operation); err != nil {
			return p, err
		}
	}
	text, err := json.Marshal(e.Patch)
	if err == nil {
		p.operations, err = jsonpatch.DecodePatch(text)
	}
	return p, err
}

func checkOperation(operation map[string]any) error {
	op := edit.Text(operation, "op")
	operand, known := map[string]string{"add": "value", "replace": "value", "test": "value", "move": "from", "copy": "from", "remove": "path"}[op]
	_, hasOperand := operation[operand]
	switch {
	case !known:
		return i18n.Errorf("invalid op %q: use add, remove, replace, move, copy or test", op)
	case !strings.HasPrefix(edit.Text(operation, "path"), "/"):
		return i18n.Errorf("op %s needs a path such as /spec/replicas", op)
	case !hasOperand:
		return i18n.Errorf("op %s needs the field %s", op, operand)
	}
	return nil
}

// Apply returns a patched copy of an object, or the object itself if a "test" operation fails. It rejects a
// patch that changes the object's identity, or that does not fit the fields of a built-in kind.
func (p Patch) Apply(object map[string]any) (patched map[string]any, err error) {
	text, err := json.Marshal(object)
	if err == nil {
		text, err = p.applyToJSON(text)
	}
	if errors.Is(err, jsonpatch.ErrTestFailed) {
		return object, nil
	}
	if err = cmp.Or(err, utiljson.Unmarshal(text, &patched)); err != nil {
		return nil, err
	}
	for _, field := range [][]string{{"apiVersion"}, {"kind"}, {"metadata", "namespace"}, {"metadata", "name"}} {
		if edit.Text(object, field...) != edit.Text(patched, field...) {
			return nil, i18n.Errorf("a patch cannot change %s", strings.Join(field, "."))
		}
	}
	if err := api.CheckFields(patched); err != nil && api.CheckFields(object) == nil { // the source may be newer than Salvor
		return nil, err
	}
	return patched, nil
}

func (p Patch) applyToJSON(text []byte) (patched []byte, err error) {
	defer func() {
		if problem := recover(); problem != nil { // the library does not expect null everywhere that JSON allows it
			err = i18n.Errorf("the patch does not fit the object: %v", problem)
		}
	}()
	if p.merge != nil {
		patched, err = jsonpatch.MergePatch(text, p.merge)
	} else {
		patched, err = p.operations.Apply(text)
	}
	if _, copiesTooMuch := errors.AsType[*jsonpatch.AccumulatedCopySizeError](err); copiesTooMuch || len(patched) > max(maxObjectBytes, len(text)) {
		return nil, i18n.Errorf("the patch makes the object larger than the limit of %s", i18n.Size(maxObjectBytes))
	}
	return patched, err
}
