package observe

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// redactJSON is Redact for a whole document: names and values are known there for
// what they are. Only the texts with something secret are written anew.
func redactJSON(b []byte) ([]byte, bool) {
	if start := bytes.TrimLeft(b, " \t\r\n"); len(start) == 0 || start[0] != '{' && start[0] != '[' || !json.Valid(b) {
		return nil, false
	}
	r := jsonReader{text: b, in: json.NewDecoder(bytes.NewReader(b)),
		judge: &judge{word: remembered(redactWord), secret: remembered(func(name string) bool { return namesSecret(name, false) }), user: remembered(namesUser)}}
	r.in.UseNumber()
	var out []byte
	done := 0
	r.next().clean(false, func(n jsonNode, value string) {
		quoted := quoteJSON(value)
		out = append(append(out, b[done:n.from]...), quoted...)
		done = n.to
	})
	return append(out, b[done:]...), true
}

// judge has the verdicts on the names and texts of one document, in which most of them
// stand many times.
type judge struct {
	word         func(string) string
	secret, user func(string) bool
}

// remembered asks f once for each text.
func remembered[T any](f func(string) T) func(string) T {
	known := map[string]T{}
	return func(s string) T {
		v, ok := known[s]
		if !ok {
			v = f(s)
			known[s] = v
		}
		return v
	}
}

// quoteJSON writes a text as JSON, with < and > as they are.
func quoteJSON(s string) []byte {
	var b bytes.Buffer
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	_ = out.Encode(s) // a text: it cannot fail
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// jsonNode is one value of a JSON document with its place.
type jsonNode struct {
	from, to int
	value    json.Token // of what is no object and no array
	names    []string   // of an object's members
	kids     []jsonNode
	judge    *judge
}

type jsonReader struct {
	text  []byte
	in    *json.Decoder
	judge *judge
}

// next reads one value of a document that is known to be valid.
func (r jsonReader) next() jsonNode {
	n := jsonNode{from: int(r.in.InputOffset()), judge: r.judge}
	token, err := r.in.Token()
	if err != nil {
		return n
	}
	n.to = int(r.in.InputOffset())
	n.from += len(r.text[n.from:n.to]) - len(bytes.TrimLeft(r.text[n.from:n.to], " \t\r\n,:"))
	open, ok := token.(json.Delim)
	if !ok {
		n.value = token
		return n
	}
	for r.in.More() {
		if open == '{' {
			name, _ := r.in.Token()
			s, _ := name.(string)
			n.names = append(n.names, s)
		}
		n.kids = append(n.kids, r.next())
	}
	_, _ = r.in.Token() // the bracket that closes it
	n.to = int(r.in.InputOffset())
	return n
}

// text is a member's text; empty when there is none.
func (n jsonNode) text(name string) string {
	for i, k := range n.kids {
		if i < len(n.names) && strings.EqualFold(n.names[i], name) {
			s, _ := k.value.(string)
			return s
		}
	}
	return ""
}

// nameOf is the name that an object gives to its member "value" or "variable-value";
// empty for other members.
func (n jsonNode) nameOf(member string) string {
	if stem, half := halfOfPair(member); half == "value" {
		return n.text(stem + "name")
	}
	return ""
}

// clean calls put for every value that has something secret, in their order.
func (n jsonNode) clean(secret bool, put func(jsonNode, string)) {
	switch v := n.value.(type) {
	case string:
		if clean := n.judge.word(v); secret && !harmless("", v) {
			put(n, cut)
		} else if clean != v {
			put(n, clean)
		}
		return
	case json.Number:
		if secret {
			put(n, cut)
		}
		return
	}
	if n.names == nil {
		n.cleanList(secret, put)
		return
	}
	for i, k := range n.kids {
		name := n.names[i]
		text, isText := k.value.(string)
		_, isNumber := k.value.(json.Number)
		called := n.nameOf(name)
		switch {
		case n.text("kind") == "Secret" && (name == "data" || name == "stringData"):
			for _, v := range k.kids {
				v.clean(true, put)
			}
		case name == "env" && k.names == nil:
			k.cleanEnvironment(put)
		case isText && called != "" && !n.judge.secret(name):
			if clean := valueOf(called, text); namesSecret(called, true) && !harmless(called, text) {
				put(k, cut)
			} else if clean != text {
				put(k, clean)
			}
		case isText && (n.judge.secret(name) || n.judge.user(name)):
			if clean := valueOf(name, text); clean != text {
				put(k, clean)
			}
		case isNumber:
			k.clean(n.judge.secret(name) && strings.Contains(strings.ToLower(name), "pass"), put)
		default:
			k.clean(k.names == nil && n.judge.secret(name), put)
		}
	}
}

// cleanList cleans a list: of a command's arguments one may name the next.
func (n jsonNode) cleanList(secret bool, put func(jsonNode, string)) {
	var texts []string
	for _, k := range n.kids {
		if s, ok := k.value.(string); ok {
			texts = append(texts, s)
		}
	}
	if secret || len(texts) != len(n.kids) {
		for _, k := range n.kids {
			k.clean(secret, put)
		}
		return
	}
	for i, clean := range RedactArgs(texts) {
		if clean != texts[i] {
			put(n.kids[i], clean)
		}
	}
}

// cleanEnvironment cleans the environment of a process. Only what etcd and Go read
// decides a diagnosis; anybody's other variables may hold anything.
func (n jsonNode) cleanEnvironment(put func(jsonNode, string)) {
	for _, k := range n.kids {
		s, ok := k.value.(string)
		name, value, pair := strings.Cut(s, "=")
		switch clean := redactWord(s); {
		case !ok:
			k.clean(false, put)
		case pair && !isPlainVariable(name) && !harmless(name, value):
			put(k, name+"="+cut)
		case clean != s:
			put(k, clean)
		}
	}
}

func isPlainVariable(name string) bool {
	return strings.HasPrefix(name, "ETCD_") || strings.HasPrefix(name, "GO") || strings.HasPrefix(name, "LC_") ||
		slices.Contains([]string{"PATH", "HOME", "LANG", "TZ", "USER", "TMPDIR", "SSL_CERT_DIR", "SSL_CERT_FILE"}, name)
}
