package redact

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// redactJSON is Secrets for a complete JSON document, where names and values can be told apart
// reliably. Only the values that contain a secret are rewritten. It returns false if b is not JSON.
func redactJSON(b []byte) ([]byte, bool) {
	if start := bytes.TrimLeft(b, " \t\r\n"); len(start) == 0 || start[0] != '{' && start[0] != '[' || !json.Valid(b) {
		return nil, false
	}
	r := jsonReader{text: b, in: json.NewDecoder(bytes.NewReader(b)),
		classifier: &classifier{word: memoize(redactWord), secret: memoize(func(name string) bool { return namesSecret(name, false) }), user: memoize(namesUser)}}
	r.in.UseNumber()
	var out []byte
	done := 0
	r.next().redact(false, func(n jsonNode, value string) {
		quoted := quoteJSON(value)
		out = append(append(out, b[done:n.from]...), quoted...)
		done = n.to
	})
	return append(out, b[done:]...), true
}

// classifier caches the results for the names and strings of one document, since most of them repeat.
type classifier struct {
	word         func(string) string
	secret, user func(string) bool
}

// memoize returns a function that calls f only once for each string.
func memoize[T any](f func(string) T) func(string) T {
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

// quoteJSON encodes a string as JSON, without escaping < and >.
func quoteJSON(s string) []byte {
	var b bytes.Buffer
	out := json.NewEncoder(&b)
	out.SetEscapeHTML(false)
	_ = out.Encode(s) // encoding a string cannot fail
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// jsonNode is one value in a JSON document, with its byte offsets.
type jsonNode struct {
	from, to   int
	value      json.Token // set for a scalar
	names      []string   // the member names of an object
	children   []jsonNode
	classifier *classifier
}

type jsonReader struct {
	text       []byte
	in         *json.Decoder
	classifier *classifier
}

// next reads one value of a document that is known to be valid.
func (r jsonReader) next() jsonNode {
	n := jsonNode{from: int(r.in.InputOffset()), classifier: r.classifier}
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
		n.children = append(n.children, r.next())
	}
	_, _ = r.in.Token() // the closing bracket
	n.to = int(r.in.InputOffset())
	return n
}

// text returns the string value of an object's member, or "" if there is none.
func (n jsonNode) text(name string) string {
	for i, k := range n.children {
		if i < len(n.names) && strings.EqualFold(n.names[i], name) {
			s, _ := k.value.(string)
			return s
		}
	}
	return ""
}

// nameOf returns the name that belongs to a "value" or "variable-value" member, which is stored in
// the sibling "name" or "variable-name". It returns "" for other members.
func (n jsonNode) nameOf(member string) string {
	if stem, half := halfOfPair(member); half == "value" {
		return n.text(stem + "name")
	}
	return ""
}

// redact calls put with the replacement for every value that contains a secret, in document order.
func (n jsonNode) redact(secret bool, put func(jsonNode, string)) {
	switch v := n.value.(type) {
	case string:
		if clean := n.classifier.word(v); secret && !harmless("", v) {
			put(n, redacted)
		} else if clean != v {
			put(n, clean)
		}
		return
	case json.Number:
		if secret {
			put(n, redacted)
		}
		return
	}
	if n.names == nil {
		n.redactList(secret, put)
		return
	}
	for i, k := range n.children {
		name := n.names[i]
		text, isText := k.value.(string)
		_, isNumber := k.value.(json.Number)
		called := n.nameOf(name)
		switch {
		case n.text("kind") == "Secret" && (name == "data" || name == "stringData"):
			for _, v := range k.children {
				v.redact(true, put)
			}
		case name == "env" && k.names == nil:
			k.redactEnvironment(put)
		case isText && called != "" && !n.classifier.secret(name):
			if clean := redactValue(called, text); namesSecret(called, true) && !harmless(called, text) {
				put(k, redacted)
			} else if clean != text {
				put(k, clean)
			}
		case isText && (n.classifier.secret(name) || n.classifier.user(name)):
			if clean := redactValue(name, text); clean != text {
				put(k, clean)
			}
		case isNumber:
			k.redact(n.classifier.secret(name) && strings.Contains(strings.ToLower(name), "pass"), put)
		default:
			k.redact(k.names == nil && n.classifier.secret(name), put)
		}
	}
}

// redactList redacts an array. An array of strings is treated as a command line, where one argument
// can name the next.
func (n jsonNode) redactList(secret bool, put func(jsonNode, string)) {
	var texts []string
	for _, k := range n.children {
		if s, ok := k.value.(string); ok {
			texts = append(texts, s)
		}
	}
	if secret || len(texts) != len(n.children) {
		for _, k := range n.children {
			k.redact(secret, put)
		}
		return
	}
	for i, clean := range Args(texts) {
		if clean != texts[i] {
			put(n.children[i], clean)
		}
	}
}

// redactEnvironment redacts the environment of a process. Only the variables that etcd and Go read
// matter for a diagnosis. Almost all others are redacted, because they could contain anything.
func (n jsonNode) redactEnvironment(put func(jsonNode, string)) {
	for _, k := range n.children {
		s, ok := k.value.(string)
		name, value, pair := strings.Cut(s, "=")
		switch clean := redactWord(s); {
		case !ok:
			k.redact(false, put)
		case pair && !isPlainVariable(name) && !harmless(name, value):
			put(k, name+"="+redacted)
		case clean != s:
			put(k, clean)
		}
	}
}

func isPlainVariable(name string) bool {
	return strings.HasPrefix(name, "ETCD_") || strings.HasPrefix(name, "GO") || strings.HasPrefix(name, "LC_") ||
		slices.Contains([]string{"PATH", "HOME", "LANG", "TZ", "USER", "TMPDIR", "SSL_CERT_DIR", "SSL_CERT_FILE"}, name)
}
