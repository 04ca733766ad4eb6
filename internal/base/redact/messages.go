package redact

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// redactMessages redacts the translatable messages (i18n.Text) in a JSON document, or in the JSON
// lines of a text.
//
// A message stores its format and its arguments separately, so a secret such as "password=%s" with
// the argument "x" is recognizable only in the English rendering. If that rendering contains a
// secret, the whole message is replaced with the redacted English.
func redactMessages(b []byte) []byte {
	if !bytes.Contains(b, []byte(`"en":`)) {
		return b
	}
	if json.Valid(b) {
		return redactMessagesIn(b)
	}
	var out []byte
	for line := range bytes.Lines(b) {
		if bytes.Contains(line, []byte(`"en":`)) && json.Valid(line) {
			line = redactMessagesIn(line)
		}
		out = append(out, line...)
	}
	return out
}

func redactMessagesIn(doc []byte) []byte {
	r := jsonReader{text: doc, in: json.NewDecoder(bytes.NewReader(doc))}
	r.in.UseNumber()
	redact := memoize(redactWord)
	var out []byte
	copied := 0
	var visit func(name string, n jsonNode)
	visit = func(name string, n jsonNode) {
		key, english := n.stringMember("key"), n.stringMember("en")
		// Scripts depend on message IDs, so a message with an ID keeps it, and its arguments are
		// redacted one by one. The exception is the sibling of an English field, such as whyText,
		// which must not reveal more than that field.
		replaceable := strings.Contains(key, "%") || strings.HasSuffix(name, "Text")
		if key != "" && replaceable && redact(english) != english {
			replacement, _ := json.Marshal(i18n.Verbatim(redact(english))) // marshaling strings cannot fail
			out = append(append(out, doc[copied:n.from]...), replacement...)
			copied = n.to
			return
		}
		for i, child := range n.children {
			childName := name // the elements of a list belong to its field
			if i < len(n.names) {
				childName = n.names[i]
			}
			visit(childName, child)
		}
	}
	visit("", r.next())
	return append(out, doc[copied:]...)
}
