package jsondoc

import (
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// words puts comments, which speak of Go's names, into those of JSON.
type words struct {
	*writer
	// in is the struct, or the named type, that a comment is about.
	in reflect.Type
}

// about takes the names off the beginning of a comment that is about them: "Term and
// Vote are the last" is "the last". Where it is about others, or about more, it stays.
func about(text string, names []string) string {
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

// told gives a comment as a reader of JSON understands it.
func (w words) told(text string) string {
	text = regexp.MustCompile(`"([^" ][^"]*)"`).ReplaceAllString(text, "`$1`")
	text = regexp.MustCompile("(^|[ (])(--[a-z][a-z-]+)").ReplaceAllString(text, "$1`$2`")
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 { // the others are what is typed or written
		parts[i] = w.names(parts[i])
	}
	text = strings.Join(parts, "`")
	// Known.OK, in the words of the code.
	text = strings.ReplaceAll(strings.ReplaceAll(text, "not OK", "unknown"), "Not OK", "Unknown")
	if !strings.Contains(text, ". ") {
		text = strings.TrimSuffix(text, ".")
	}
	return strings.ReplaceAll(text, "|", `\|`)
}

// names replaces the names of Go in a text.
func (w words) names(text string) string {
	name := regexp.MustCompile(`\b(?:[a-z]+\.)?[A-Z][A-Za-z0-9]*(?:\.[A-Z][A-Za-z0-9]*)*`)
	var out strings.Builder
	end := 0
	for _, at := range name.FindAllStringIndex(text, -1) {
		out.WriteString(text[end:at[0]])
		// A name in capitals is a word like any other unless a clause begins with it.
		begins := at[0] == 0 || strings.ContainsAny(text[max(at[0]-2, 0):at[0]], ".;:,(")
		out.WriteString(w.name(text[at[0]:at[1]], begins))
		end = at[1]
	}
	return out.String() + text[end:]
}

func (w words) name(name string, begins bool) string {
	s := w.source(w.in.PkgPath())
	parts := strings.Split(name, ".")
	if parts[0] == strings.ToLower(parts[0]) {
		s = w.imported(parts[0])
		parts = parts[1:]
	}
	if s == nil {
		w.complain("a comment on %s speaks of %s, which only who reads the code knows", w.in, name)
		return name
	}
	last := parts[len(parts)-1]
	if len(parts) == 1 {
		f, sibling := s.types[goName(w.in)].fields[last]
		if last == "Kubernetes" || last == "Go" {
			return name // whatever fields are called
		}
		if sibling && f.json != "" && f.json != "-" && (begins || strings.ToUpper(last) != last) {
			return "`" + f.json + "`"
		}
		for _, v := range s.values {
			if v.name == last {
				if _, err := strconv.Atoi(v.is); err == nil {
					return v.is
				}
				return "`" + v.is + "`"
			}
		}
	} else if f, ok := s.types[parts[len(parts)-2]].fields[last]; ok && f.json != "" && f.json != "-" {
		return "`" + f.json + "`"
	}
	_, structure := s.types[last]
	if len(parts) > 1 || (structure || s.names[last]) && regexp.MustCompile(`[a-z][A-Z]`).MatchString(last) {
		w.complain("a comment on %s speaks of %s, which only who reads the code knows", w.in, name)
	}
	return name
}

// imported finds a package by its short name among those of the page.
func (w words) imported(name string) *source {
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
