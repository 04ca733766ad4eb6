package patch

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"go.yaml.in/yaml/v3"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/yamllimit"
)

// maxTypeErrors is how many wrong fields are listed.
const maxTypeErrors = 10

type entry struct {
	Target Target           `json:"-"`
	Patch  []map[string]any `json:"patch"`
	Merge  map[string]any   `json:"merge"`
}

// parseEntries reads a file twice. One parser checks its structure and reports lines. The values come from
// kubectl's, which follows YAML 1.1: a date stays a string, and "yes" is true.
func parseEntries(text []byte) ([]entry, error) {
	documents, err := checkLimits(text)
	if err != nil {
		return nil, err
	}
	targets, err := parseTargets(text)
	if err != nil {
		return nil, formatError(err)
	}
	entries, err := parseValues(text, documents)
	if err == nil && len(entries) != len(targets) {
		err = i18n.Errorf("the documents must be separated by lines with only ---")
	}
	if err != nil {
		return nil, formatError(err)
	}
	for i := range entries {
		entries[i].Target = targets[i]
	}
	return entries, nil
}

func formatError(err error) error {
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		wrong.Errors = wrong.Errors[:min(len(wrong.Errors), maxTypeErrors)]
	}
	return i18n.Errorf("expected a list of entries, each with a target and a patch or merge: %w", err)
}

// checkLimits returns the number of documents.
func checkLimits(text []byte) (documents int, err error) {
	var budget yamllimit.Budget
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; documents++ {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return 0, formatError(err)
		}
		if line, err := budget.Add(&document); err != nil {
			return 0, i18n.Errorf("line %d: %w", line, err)
		}
	}
}

func parseTargets(text []byte) (all []Target, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	for {
		var entries []entry
		if err := decoder.Decode(&entries); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		for _, e := range entries {
			all = append(all, e.Target)
		}
	}
}

func parseValues(text []byte, documents int) (all []entry, err error) {
	if documents == 1 { // the splitter cannot read UTF-16
		return parseDocument(text)
	}
	for splitter := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text))); ; {
		document, err := splitter.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		entries, err := parseDocument(document)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
}

func parseDocument(document []byte) (entries []entry, err error) {
	asJSON, err := kubeyaml.YAMLToJSON(document)
	if err == nil {
		err = utiljson.Unmarshal(asJSON, &entries)
	}
	return entries, err
}
