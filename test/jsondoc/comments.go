package jsondoc

import (
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// rewriter replaces the Go names in comments with JSON names and values.
type rewriter struct {
	*writer
	// in is the type that the comment belongs to.
	in reflect.Type
}

// trimSubject removes the leading names from a doc comment: "Term and Vote are the last" becomes
// "the last". The comment is unchanged unless it starts with exactly these names.
func trimSubject(text string, names []string) string {
	rest, named := text, 0
	for {
		word := regexp.MustCompile(`^[A-Za-z0-9]+`).FindString(rest)
		if named < len(names) && word != names[named] || word == "" {
			return text
		}
		if named++; named > len(names) {
			return text
		}
		rest = rest[len(word):]
		if next, more := strings.CutPrefix(rest, ", "); more {
			rest = next
		} else if next, more := strings.CutPrefix(rest, " and "); more {
			rest = next
		} else {
			break
		}
	}
	if named != len(names) {
		return text
	}
	if said := regexp.MustCompile(`^(?:: | is | are | )([^(].*)`).FindStringSubmatch(rest); said != nil {
		return said[1]
	}
	return text
}

// rewrite converts a Go comment to Markdown for readers of the JSON.
func (w rewriter) rewrite(text string) string {
	text = regexp.MustCompile(`"([^" ][^"]*)"`).ReplaceAllString(text, "`$1`")
	text = regexp.MustCompile("(^|[ (])(--[a-z][a-z-]+)").ReplaceAllString(text, "$1`$2`")
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 { // odd parts are code spans
		parts[i] = w.names(parts[i])
	}
	text = strings.Join(parts, "`")
	// "Not OK" refers to Known.OK, which the page calls unknown.
	text = strings.ReplaceAll(strings.ReplaceAll(text, "not OK", "unknown"), "Not OK", "Unknown")
	if !strings.Contains(text, ". ") {
		text = strings.TrimSuffix(text, ".")
	}
	return strings.ReplaceAll(text, "|", `\|`)
}

// names replaces the Go names in text.
func (w rewriter) names(text string) string {
	name := regexp.MustCompile(`\b(?:[a-z]+\.)?[A-Z][A-Za-z0-9]*(?:\.[A-Z][A-Za-z0-9]*)*`)
	var out strings.Builder
	end := 0
	for _, at := range name.FindAllStringIndex(text, -1) {
		out.WriteString(text[end:at[0]])
		// An all-caps name counts as a field only at the start of a clause.
		begins := at[0] == 0 || strings.ContainsAny(text[max(at[0]-2, 0):at[0]], ".;:,(")
		out.WriteString(w.name(text[at[0]:at[1]], begins))
		end = at[1]
	}
	return out.String() + text[end:]
}

func (w rewriter) name(name string, begins bool) string {
	s := w.source(w.in.PkgPath())
	parts := strings.Split(name, ".")
	if parts[0] == strings.ToLower(parts[0]) {
		s = w.imported(parts[0])
		parts = parts[1:]
	}
	if s == nil {
		w.addProblem("a comment on %s mentions the Go name %s, which readers of the page do not know", w.in, name)
		return name
	}
	last := parts[len(parts)-1]
	if len(parts) == 1 {
		f, sibling := s.types[goName(w.in)].fields[last]
		if last == "Kubernetes" || last == "Go" {
			return name // proper nouns, even if a field has the same name
		}
		if sibling && f.json != "" && f.json != "-" && (begins || strings.ToUpper(last) != last) {
			return "`" + f.json + "`"
		}
		for _, v := range s.values {
			if v.name == last {
				if _, err := strconv.Atoi(v.literal); err == nil {
					return v.literal
				}
				return "`" + v.literal + "`"
			}
		}
	} else if f, ok := s.types[parts[len(parts)-2]].fields[last]; ok && f.json != "" && f.json != "-" {
		return "`" + f.json + "`"
	}
	_, structure := s.types[last]
	if len(parts) > 1 || (structure || s.names[last]) && regexp.MustCompile(`[a-z][A-Z]`).MatchString(last) {
		w.addProblem("a comment on %s mentions the Go name %s, which readers of the page do not know", w.in, name)
	}
	return name
}

// imported returns the already parsed package with the given short name, or nil.
func (w rewriter) imported(name string) *source {
	for p, s := range w.sources {
		if path.Base(p) == name {
			return s
		}
	}
	return nil
}

func goName(t reflect.Type) string {
	base, _, _ := strings.Cut(t.Name(), "[")
	return base
}

func tag(f reflect.StructField) (name, options string) {
	name, options, _ = strings.Cut(f.Tag.Get("json"), ",")
	return name, options
}
