package report

import (
	"bytes"
	"encoding/json"
	"io"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// JSON writes a document as described in docs/reference/json.md: an indented object whose first field is
// "kind", followed by the fields of doc. doc must encode as a JSON object without a "kind" field.
func JSON(w io.Writer, kind string, doc any) error {
	b, err := json.Marshal(doc)
	if err != nil {
		return i18n.Errorf("write %s: %w", kind, err)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil || fields == nil {
		return i18n.Errorf("write %s: %T does not encode as a JSON object", kind, doc)
	}
	if _, twice := fields["kind"]; twice {
		return i18n.Errorf("write %s: %T already has a field named kind", kind, doc)
	}
	head, _ := json.Marshal(map[string]string{"kind": kind}) // cannot fail
	if len(fields) > 0 {                                     // splice the two objects, so that kind comes first
		head = append(head[:len(head)-1], ',')
		head = append(head, b[1:]...)
	}
	var out bytes.Buffer
	if err := json.Indent(&out, head, "", "  "); err != nil {
		return i18n.Errorf("write %s: %w", kind, err)
	}
	out.WriteByte('\n')
	if _, err := w.Write(cluster.PrintableJSON(out.Bytes())); err != nil {
		return i18n.Errorf("write %s: %w", kind, err)
	}
	return nil
}
