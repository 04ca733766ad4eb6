package observe

import (
	"regexp"
	"strings"
)

// cutNamed cuts out the values that stand under the names of secrets, in all the
// ways in which names and values stand in logs, manifests, unit files, command
// lines and configurations.
func cutNamed(s string) string {
	var out strings.Builder
	done := 0
	names := map[string]bool{} // a log repeats its words, and judging one takes long
	for i := 0; i < len(s); {
		if !wordByte(s[i]) {
			i++
			continue
		}
		end := i
		for end < len(s) && wordByte(s[end]) {
			end++
		}
		if _, judged := names[s[i:end]]; !judged {
			names[s[i:end]] = mayNameSecret(s[i:end])
		}
		var from, to int
		if names[s[i:end]] {
			from, to = secretOf(s, word{i, end})
		}
		if to <= from {
			i = end
			continue
		}
		out.WriteString(s[done:from])
		out.WriteString(cut)
		i, done = to, to
	}
	if done == 0 {
		return s
	}
	out.WriteString(s[done:])
	return out.String()
}

func mayNameSecret(name string) bool {
	return namesPair(name) || namesSecret(name, false) || namesUser(name)
}

func namesPair(name string) bool {
	_, half := halfOfPair(name)
	return half != ""
}

// halfOfPair tells "name" and "value" with what stands before them: nothing in a pod's
// environment, "variable-" in etcd's log (pkg/flags/flag.go).
func halfOfPair(name string) (stem, half string) {
	name = strings.ToLower(name)
	for _, half := range []string{"name", "value"} {
		if stem, ok := strings.CutSuffix(name, half); ok {
			return stem, half
		}
	}
	return "", ""
}

// word is where a word of a text begins and ends.
type word struct{ from, to int }

// secretOf gives the place of the secret that stands under a name; nothing when
// the word names none.
func secretOf(s string, w word) (from, to int) {
	name := s[w.from:w.to]
	if w.from > 0 && s[w.from-1] == '*' && strings.Contains(name, ".") {
		return 0, 0 // a type of Go in an error, *core.Secret: what follows decides diagnoses
	}
	if namesPair(name) {
		if from, to = pairedValue(s, w); to > from {
			return from, to
		}
	}
	switch {
	case namesSecret(name, false):
		v, ok := valueAfter(s, w)
		if !ok || harmless(name, s[v.from:v.to]) {
			return 0, 0
		}
		return v.from, v.to
	case namesUser(name):
		v, ok := valueAfter(s, w)
		if !ok {
			return 0, 0
		}
		if namesLogin(name) && isLogin(s[v.from:v.to]) {
			return v.from, v.to
		}
		if at := passwordIn(s[v.from:v.to]); at > 0 {
			return v.from + at, v.to
		}
	}
	return 0, 0
}

// pairedValue finds a secret in a variable of an environment, where name and
// value are two entries, in either order.
func pairedValue(s string, w word) (from, to int) {
	first, ok := valueAfter(s, w)
	if !ok {
		return 0, 0
	}
	next := first.to + len(pairGap.FindString(s[first.to:]))
	end := next
	for end < len(s) && wordByte(s[end]) {
		end++
	}
	stem, half := halfOfPair(s[w.from:w.to])
	if otherStem, other := halfOfPair(s[next:end]); otherStem != stem || other == "" || other == half {
		return 0, 0
	}
	second, ok := valueAfter(s, word{next, end})
	if !ok {
		return 0, 0
	}
	name, value := first, second
	if half == "value" {
		name, value = second, first
	}
	called, held := s[name.from:name.to], s[value.from:value.to]
	if namesSecret(called, true) && !harmless(called, held) {
		return value.from, value.to
	}
	if at := passwordIn(held); at > 0 && namesUser(called) {
		return value.from + at, value.to
	}
	return 0, 0
}

// valueAfter finds the value that belongs to a name.
func valueAfter(s string, w word) (word, bool) {
	before, at := quoteBefore(s, w.from), w.to
	if before != "" && strings.HasPrefix(s[at:], before) {
		at += len(before) // the name has quotes of its own
		before = ""
	}
	flag := s[w.from] == '-'
	sep := at + blanks(s[at:])
	switch {
	case sep < len(s) && (s[sep] == '=' || s[sep] == ':'):
		colon := s[sep] == ':'
		sep++
		for sep < len(s) && (s[sep] == '=' || s[sep] == '>') {
			sep++
		}
		if colon && strings.HasPrefix(s[sep:], "//") {
			return word{}, false
		}
		sep += blanks(s[sep:])
		sep += len(goesOn.FindString(s[sep:]))
		if open := listOpen.FindString(s[sep:]); open != "" {
			sep += len(open)
		}
		return valueAt(s, w, sep, before, colon)
	case flag:
		gap := flagGap.FindString(s[at:])
		if gap == "" || at+len(gap) >= len(s) || s[at+len(gap)] == '-' {
			return word{}, false
		}
		return valueAt(s, w, at+len(gap), "", true)
	case sep > at && (lineBegins(s, w.from) || isDirective(s[w.from:w.to])):
		// auth_pass VALUE, password VALUE in a .netrc
		v, ok := valueAt(s, w, sep, "", true)
		rest, _, _ := strings.Cut(s[min(v.to, len(s)):], "\n")
		return v, ok && (isDirective(s[w.from:w.to]) || strings.Trim(rest, " \t\r\"'") == "")
	case sep > at && (afterLogin.MatchString(s[max(0, w.from-120):w.from]) || s[w.from:w.to] == "auth"):
		return valueAt(s, w, sep, "", true)
	}
	return word{}, false
}

var (
	// listOpen is the beginning of a list in JSON, or in YAML's flow style.
	listOpen = regexp.MustCompile(`^\[\s*`)
	// goesOn is the backslash by which a command goes on in the next line.
	goesOn = regexp.MustCompile(`^\\\r?\n[ \t]*`)
	// flagGap stands between a flag and its value: such a backslash, blanks, or what
	// separates two elements of a list.
	flagGap = regexp.MustCompile(`^(?:["']?[ \t]*\\\r?\n[ \t]*|["']?\s*,\s*|["']?[ \t]+|["']?\s*\n\s*-[ \t]+)`)
	// pairGap stands between a name and its value, comments too.
	pairGap = regexp.MustCompile(`^(?:["'\\,\s]|#.*)*`)
	// afterLogin is how a .netrc and haproxy's users go on before a password.
	afterLogin = regexp.MustCompile(`\b(?:login|user|account)\s+\S+\s+$`)
	// lineHead is what may stand in a line before its first name: the stamp of a
	// container's log or a journal, the dash of a list, a shell's export.
	lineHead = regexp.MustCompile(`^(?:\d{4}-\d\d-\d\d\S* (?:std(?:out|err) [FP] |\S+ \S+: )?)?[ \t]*(?:- +)*(?:(?:export|set|declare -x) +)?["']?$`)
)

// isDirective tells names that only configurations have, as auth_pass and
// requirepass: one value follows them, after a blank.
func isDirective(name string) bool {
	words := wordsOf(name)
	if len(words) == 0 {
		return false
	}
	last := words[len(words)-1]
	return (len(words) > 1 || len(last) > len("password")) && (strings.HasSuffix(last, "pass") || strings.HasSuffix(last, "password") || last == "masterauth")
}

func lineBegins(s string, at int) bool {
	return lineHead.MatchString(s[strings.LastIndexByte(s[:at], '\n')+1 : at])
}

func blanks(s string) int { return len(s) - len(strings.TrimLeft(s, " \t")) }

// valueAt gives the extent of the value that begins at a place. Around is the
// quote that opened before the name and ends after the value; prose is true where
// an error may go on instead of a value.
func valueAt(s string, w word, at int, around string, prose bool) (word, bool) {
	if at >= len(s) {
		return word{}, false
	}
	if q := quoteAt(s, at); q != "" {
		if v, ok := tripleQuoted(s, at, q); ok {
			return v, true
		}
		from := at + len(q)
		return word{from, closing(s, from, q, lineBegins(s, w.from))}, true
	}
	bare := word{at, at + bareEnd(s[at:])}
	head := lineBegins(s, w.from)
	switch {
	case prose && !head && startsError(s[bare.from:bare.to]):
		return word{}, false
	case around != "":
		return word{at, closing(s, at, around, false)}, true
	case head && (s[at] == '|' || s[at] == '>'):
		return word{at, blockEnd(s, w.from, at)}, true
	case head && (s[w.from] != '-' || strings.HasSuffix(s[:w.from], "- ")) && !inFlow(s[at:]):
		return word{at, at + lineEnd(s[at:])}, true
	}
	return bare, bare.to > bare.from
}

// tripleQuoted finds a text of TOML or Python, which may have quotes and several lines.
// One without an end has the rest of its line.
func tripleQuoted(s string, at int, quote string) (word, bool) {
	three := strings.Repeat(quote, 3)
	if !strings.HasPrefix(s[at:], three) {
		return word{}, false
	}
	from := at + len(three)
	if n := strings.Index(s[from:], three); n >= 0 && strings.Count(s[from:from+n], "\n") <= 60 {
		return word{from, from + n}, true
	}
	return word{from, from + lineEnd(s[from:])}, true
}

// inFlow tells a line that goes on with other names after the value.
var flowOn = regexp.MustCompile(`^[^\s,]+,\s*["']?[A-Za-z_.-]+["']?\s*[:=]`)

func inFlow(s string) bool { return flowOn.MatchString(s) }

func lineEnd(s string) int {
	if end := strings.IndexAny(s, "\r\n"); end >= 0 {
		return end
	}
	return len(s)
}

// bareEnd is where a value without quotes ends: at a blank, a quote, the next
// option of a mount or the next part of a URL's query.
func bareEnd(s string) int {
	end := strings.IndexAny(s, " \t\r\n\"'`<")
	if end < 0 {
		end = len(s)
	}
	if next := nextOption.FindStringIndex(s[:end]); next != nil {
		end = next[0]
	}
	return len(strings.TrimRight(s[:end], `,;)]}\`))
}

var nextOption = regexp.MustCompile(`[,&;][A-Za-z_][A-Za-z0-9_.-]*[=:]|\\n`)

// blockEnd is where YAML's block scalar ends: before the first line that is not
// further in than its name.
func blockEnd(s string, name, at int) int {
	indent := name - (strings.LastIndexByte(s[:name], '\n') + 1)
	end := at + lineEnd(s[at:])
	for end < len(s) {
		line := s[end+1:]
		line = line[:lineEnd(line)]
		if text := strings.TrimLeft(line, " "); text != "" && len(line)-len(text) <= indent {
			break
		}
		end += 1 + len(line)
	}
	return min(end, len(s))
}

// quoteAt is the quote that begins here, with the backslashes of the texts around.
func quoteAt(s string, at int) string {
	i := at
	for i < len(s) && s[i] == '\\' {
		i++
	}
	if i < len(s) && strings.IndexByte("\"'`", s[i]) >= 0 {
		return s[at : i+1]
	}
	return ""
}

// quoteBefore is the quote that ends here, with its backslashes.
func quoteBefore(s string, at int) string {
	if at == 0 || strings.IndexByte("\"'`", s[at-1]) < 0 {
		return ""
	}
	i := at - 1
	for i > 0 && s[i-1] == '\\' {
		i--
	}
	return s[i:at]
}

// closing is where a quoted value ends: before the same quote behind as many
// backslashes, or with the line. In a configuration it may have several lines.
func closing(s string, from int, quote string, lines bool) int {
	c, deep := quote[len(quote)-1], len(quote)-1
	slashes := 0
	for i := from; i < len(s); i++ {
		switch {
		case s[i] == '\\':
			slashes++
			continue
		case s[i] == '\n' && (!lines || strings.Count(s[from:i], "\n") > 20):
			return i
		case s[i] != c:
		case deep > 0 && slashes <= deep:
			return i - slashes
		case deep == 0 && c == '\'' && i+1 < len(s) && s[i+1] == '\'' && i > from:
			i++ // YAML's way to write one
		case deep == 0 && (slashes%2 == 0 || c != '"'):
			return i
		}
		slashes = 0
	}
	return len(s)
}

var (
	secretKind = regexp.MustCompile(`(?m)^\s*(?:- )?kind:\s*["']?Secret["']?\s*$`)
	dataBegins = regexp.MustCompile(`^(\s*)(?:stringData|data):\s*$`)
	dataEntry  = regexp.MustCompile(`^(\s*[^\s:]+:\s*)\S`)
)

// cutSecretObjects cuts the values out of Kubernetes' Secrets in YAML: there any
// name stands before a secret.
func cutSecretObjects(s string) string {
	if !strings.Contains(s, "kind:") || !secretKind.MatchString(s) {
		return s
	}
	docs := strings.Split(s, "\n---")
	for i, doc := range docs {
		if !secretKind.MatchString(doc) {
			continue
		}
		var out []string
		indent := -1
		for line := range strings.SplitSeq(doc, "\n") {
			in := len(line) - len(strings.TrimLeft(line, " "))
			if indent >= 0 && strings.TrimSpace(line) != "" && in <= indent {
				indent = -1
			}
			if m := dataBegins.FindStringSubmatch(line); m != nil {
				indent = len(m[1])
			} else if m := dataEntry.FindStringSubmatch(line); m != nil && indent >= 0 {
				line = m[1] + cut
			} else if indent >= 0 {
				continue // a value's further lines
			}
			out = append(out, line)
		}
		docs[i] = strings.Join(out, "\n")
	}
	return strings.Join(docs, "\n---")
}
