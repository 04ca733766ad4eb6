package redact

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"sync"
)

// redactJSON is Secrets for a complete JSON document, where names and values can be told apart
// reliably. Only the values that contain a secret are rewritten. It returns false if b is not JSON.
func redactJSON(b []byte) ([]byte, bool) {
	if start := bytes.TrimLeft(b, " \t\r\n"); len(start) == 0 || start[0] != '{' && start[0] != '[' || !json.Valid(b) {
		return nil, false
	}
	c := takeClassifier()
	defer c.release(len(b))
	r := jsonReader{text: b, in: json.NewDecoder(bytes.NewReader(b)), classifier: c}
	r.in.UseNumber()
	var out []byte
	copied := 0
	r.next().redact(false, func(n jsonNode, value string) {
		quoted := quoteJSON(value)
		out = append(append(out, b[copied:n.from]...), quoted...)
		copied = n.to
	})
	return append(out, b[copied:]...), true
}

// classifier caches the results for names and strings, since most of them repeat within and between documents.
type classifier struct {
	redactWord             func(string) string
	namesSecret, namesUser func(string) bool
	// read is the size of the documents so far.
	read int
}

var classifiers sync.Pool

func takeClassifier() *classifier {
	if c, isReused := classifiers.Get().(*classifier); isReused {
		return c
	}
	return &classifier{redactWord: memoize(redactWord), namesSecret: memoize(func(name string) bool { return namesSecret(name, false) }), namesUser: memoize(namesUser)}
}

// release keeps the classifier for another document, unless it may have grown too large.
func (c *classifier) release(documentSize int) {
	const maxRead = 256 << 10
	if c.read += documentSize; c.read < maxRead {
		classifiers.Put(c)
	}
}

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

// stringMember returns the string value of an object's member, or "" if there is none.
func (n jsonNode) stringMember(name string) string {
	for i, k := range n.children {
		if i < len(n.names) && strings.EqualFold(n.names[i], name) {
			s, _ := k.value.(string)
			return s
		}
	}
	return ""
}

// pairedName returns the name that belongs to a "value" or "variable-value" member, which is stored in
// the sibling "name" or "variable-name". It returns "" for other members.
func (n jsonNode) pairedName(member string) string {
	if stem, half := halfOfPair(member); half == "value" {
		return n.stringMember(stem + "name")
	}
	return ""
}

// redact calls replace with the replacement for every value that contains a secret, in document order.
// isSecret is true if the name that the node is stored under shows that it is a secret.
func (n jsonNode) redact(isSecret bool, replace func(jsonNode, string)) {
	switch v := n.value.(type) {
	case string:
		if clean := n.classifier.redactWord(v); isSecret && !isHarmless("", v) {
			replace(n, redacted)
		} else if clean != v {
			replace(n, clean)
		}
		return
	case json.Number:
		if isSecret {
			replace(n, redacted)
		}
		return
	}
	if n.names == nil {
		n.redactList(isSecret, replace)
		return
	}
	for i, child := range n.children {
		name := n.names[i]
		text, isText := child.value.(string)
		_, isNumber := child.value.(json.Number)
		pairedName := n.pairedName(name)
		switch {
		case n.stringMember("kind") == "Secret" && (name == "data" || name == "stringData"):
			for _, v := range child.children {
				v.redact(true, replace)
			}
		case name == "env" && child.names == nil && !isText:
			child.redactEnvironment(replace)
		case isText && pairedName != "" && !n.classifier.namesSecret(name):
			if clean := redactValue(pairedName, text); namesSecret(pairedName, true) && !isHarmless(pairedName, text) {
				replace(child, redacted)
			} else if clean != text {
				replace(child, clean)
			}
		case isText && (n.classifier.namesSecret(name) || n.classifier.namesUser(name)):
			if clean := redactValue(name, text); clean != text {
				replace(child, clean)
			}
		case isNumber:
			// Only a password can be a number. Under other secret names, it is a count or a duration.
			child.redact(n.classifier.namesSecret(name) && strings.Contains(strings.ToLower(name), "pass"), replace)
		default:
			child.redact(child.names == nil && n.classifier.namesSecret(name), replace)
		}
	}
}

// redactList redacts an array. An array of strings is treated as a command line, where one argument
// can name the next.
func (n jsonNode) redactList(isSecret bool, replace func(jsonNode, string)) {
	var texts []string
	for _, k := range n.children {
		if s, ok := k.value.(string); ok {
			texts = append(texts, s)
		}
	}
	if isSecret || len(texts) != len(n.children) {
		for _, k := range n.children {
			k.redact(isSecret, replace)
		}
		return
	}
	for i, clean := range Args(texts) {
		if clean != texts[i] {
			replace(n.children[i], clean)
		}
	}
}

// redactEnvironment redacts the environment of a process. Only the variables that etcd and Go read
// matter for a diagnosis. Almost all others are redacted, because they could contain anything.
func (n jsonNode) redactEnvironment(replace func(jsonNode, string)) {
	for _, entry := range n.children {
		s, isString := entry.value.(string)
		name, value, hasValue := strings.Cut(s, "=")
		clean := redactWord(s)
		switch {
		case !isString:
			entry.redact(false, replace)
		case hasValue && !isDiagnosticVariable(name) && !isHarmless(name, value):
			replace(entry, name+"="+redacted)
		case clean != s:
			replace(entry, clean)
		}
	}
}

func isDiagnosticVariable(name string) bool {
	return strings.HasPrefix(name, "ETCD_") || strings.HasPrefix(name, "GO") || strings.HasPrefix(name, "LC_") ||
		slices.Contains([]string{"PATH", "HOME", "LANG", "TZ", "USER", "TMPDIR", "SSL_CERT_DIR", "SSL_CERT_FILE"}, name)
}
