package i18n

import (
	"iter"
	"strings"
)

// missingArgument is printed for an argument that the format uses but the Text lacks.
const missingArgument = "?"

// verb is one of fmt's verbs in a format, such as %s, %5.1f or %[2]q.
type verb struct {
	start, end int    // its position in the format
	arg        int    // the index of its argument, or -1 for %%
	numbered   bool   // the index is explicit
	spec       string // the verb without the index
}

// verbs returns the verbs of a format in order. A percent sign that starts no verb is literal text.
func verbs(format string) iter.Seq[verb] {
	return func(yield func(verb) bool) {
		next := 0
		for i := 0; i < len(format); i++ {
			if format[i] != '%' {
				continue
			}
			v, ok := parseVerb(format, i, next)
			if !ok {
				continue
			}
			if !yield(v) {
				return
			}
			if v.arg >= 0 {
				next = v.arg + 1
			}
			i = v.end - 1
		}
	}
}

// parseVerb parses the verb at format[start]. Without an explicit index, it takes argument next.
func parseVerb(format string, start, next int) (verb, bool) {
	rest := format[start+1:]
	if strings.HasPrefix(rest, "%") {
		return verb{start: start, end: start + 2, arg: -1}, true
	}
	v := verb{start: start, arg: next}
	rest = strings.TrimLeft(rest, "+-#.0123456789")
	flags := format[start : len(format)-len(rest)]
	if len(rest) > 2 && rest[0] == '[' && rest[1] >= '1' && rest[1] <= '9' {
		n, digits := int(rest[1]-'0'), 1
		if rest[2] >= '0' && rest[2] <= '9' {
			n, digits = n*10+int(rest[2]-'0'), 2
		}
		if rest, v.numbered = strings.CutPrefix(rest[1+digits:], "]"); !v.numbered {
			return verb{}, false
		}
		v.arg = n - 1
	}
	if rest == "" || !strings.Contains("svwdqxXotTfgecUb", rest[:1]) {
		return verb{}, false
	}
	v.spec = flags + strings.Replace(rest[:1], "w", "v", 1)
	v.end = len(format) - len(rest) + 1
	return v, true
}

// verbsByArgument returns the verb that formats each of n arguments.
func verbsByArgument(format string, n int) []string {
	specs := make([]string, n)
	for v := range verbs(format) {
		if v.arg >= 0 && v.arg < n && specs[v.arg] == "" {
			specs[v.arg] = v.spec
		}
	}
	for i := range specs {
		if specs[i] == "" {
			specs[i] = "%v"
		}
	}
	return specs
}

// fill replaces the verbs of a format with arguments that are already formatted. Unlike
// fmt.Sprintf, it ignores unused arguments, so that a message may omit one in some language.
func fill(format string, args []string) string {
	format = dropEmptyParts(format, args)
	var out strings.Builder
	copied := 0
	for v := range verbs(format) {
		out.WriteString(format[copied:v.start])
		copied = v.end
		switch {
		case v.arg < 0:
			out.WriteByte('%')
		case v.arg < len(args):
			out.WriteString(args[v.arg])
		default:
			out.WriteString(missingArgument)
		}
	}
	out.WriteString(format[copied:])
	return out.String()
}

// dropEmptyParts resolves the optional parts of a format. An optional part is text in braces
// with a numbered verb, such as "{ (%[2]s)}", and is dropped if that argument is empty. Other
// braces are literal text. Parts do not nest.
func dropEmptyParts(format string, args []string) string {
	var out strings.Builder
	for {
		before, rest, opened := strings.Cut(format, "{")
		part, after, closed := strings.Cut(rest, "}")
		if !opened || !closed {
			out.WriteString(format)
			return out.String()
		}
		optional, empty := false, false
		for v := range verbs(part) {
			if v.numbered {
				optional = true
				empty = empty || v.arg < len(args) && strings.TrimSpace(args[v.arg]) == ""
			}
		}
		out.WriteString(before)
		switch {
		case !optional:
			out.WriteString("{" + part + "}")
		case !empty:
			out.WriteString(part)
		}
		format = after
	}
}
