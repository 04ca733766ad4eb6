package redact

import (
	"regexp"
	"strings"
)

// redactNamed redacts the values that follow the name of a secret, in the syntaxes used by logs,
// manifests, unit files, command lines and configuration files.
func redactNamed(s string) string {
	var out strings.Builder
	copied := 0
	maybeSecret := memoize(mayNameSecret) // logs repeat their words and classifying one is slow
	for i := 0; i < len(s); {
		if !isWordByte(s[i]) {
			i++
			continue
		}
		end := i
		for end < len(s) && isWordByte(s[end]) {
			end++
		}
		var from, to int
		if word := s[i:end]; !isNumberOrID(word) && maybeSecret(word) {
			from, to = secretAfter(s, span{i, end})
		}
		if to <= from {
			i = end
			continue
		}
		out.WriteString(s[copied:from])
		out.WriteString(redacted)
		i, copied = to, to
	}
	if copied == 0 {
		return s
	}
	out.WriteString(s[copied:])
	return out.String()
}

// mayNameSecret reports whether the value that follows a name needs a closer look.
func mayNameSecret(name string) bool {
	return isHalfOfPair(name) || namesSecret(name, false) || namesUser(name)
}

func isHalfOfPair(name string) bool {
	_, half := halfOfPair(name)
	return half != ""
}

// halfOfPair splits a name that ends in "name" or "value" into its prefix and that suffix. The prefix
// is empty in a pod's env, and "variable-" in etcd's log (pkg/flags/flag.go).
func halfOfPair(name string) (stem, half string) {
	name = strings.ToLower(name)
	for _, half := range []string{"name", "value"} {
		if stem, ok := strings.CutSuffix(name, half); ok {
			return stem, half
		}
	}
	return "", ""
}

// span is the start and end offset of a part of a text.
type span struct{ from, to int }

// secretAfter returns the offsets of the secret that follows the name at word, or 0, 0 if there is none.
func secretAfter(s string, word span) (from, to int) {
	name := s[word.from:word.to]
	if word.from > 0 && s[word.from-1] == '*' && strings.Contains(name, ".") {
		return 0, 0 // a Go type in an error, such as *core.Secret; the text after it matters for the diagnosis
	}
	if isHalfOfPair(name) {
		if from, to = pairedValue(s, word); to > from {
			return from, to
		}
	}
	switch {
	case namesSecret(name, false):
		v, ok := valueAfter(s, word)
		if !ok || isHarmless(name, s[v.from:v.to]) {
			return 0, 0
		}
		return v.from, v.to
	case namesUser(name):
		v, ok := valueAfter(s, word)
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

// pairedValue finds the secret in an environment variable whose name and value are separate entries,
// in either order.
func pairedValue(s string, word span) (from, to int) {
	first, ok := valueAfter(s, word)
	if !ok {
		return 0, 0
	}
	next := first.to + len(pairGap.FindString(s[first.to:]))
	end := next
	for end < len(s) && isWordByte(s[end]) {
		end++
	}
	stem, half := halfOfPair(s[word.from:word.to])
	if otherStem, other := halfOfPair(s[next:end]); otherStem != stem || other == "" || other == half {
		return 0, 0
	}
	second, ok := valueAfter(s, span{next, end})
	if !ok {
		return 0, 0
	}
	name, value := first, second
	if half == "value" {
		name, value = second, first
	}
	variable, content := s[name.from:name.to], s[value.from:value.to]
	if namesSecret(variable, true) && !isHarmless(variable, content) {
		return value.from, value.to
	}
	if at := passwordIn(content); at > 0 && namesUser(variable) {
		return value.from + at, value.to
	}
	return 0, 0
}

// valueAfter finds the value that follows the name at word in s: after "=" or ":", as the argument of a
// flag, or after a space in a configuration file.
func valueAfter(s string, word span) (span, bool) {
	openQuote, at := quoteBefore(s, word.from), word.to
	if openQuote != "" && strings.HasPrefix(s[at:], openQuote) {
		at += len(openQuote) // the name is quoted separately
		openQuote = ""
	}
	isFlag := s[word.from] == '-'
	sep := at + leadingBlanks(s[at:])
	switch {
	case sep < len(s) && (s[sep] == '=' || s[sep] == ':'):
		colon := s[sep] == ':'
		sep++
		for sep < len(s) && (s[sep] == '=' || s[sep] == '>') {
			sep++
		}
		if colon && strings.HasPrefix(s[sep:], "//") {
			return span{}, false
		}
		sep += leadingBlanks(s[sep:])
		sep += len(lineContinuation.FindString(s[sep:]))
		if open := listOpen.FindString(s[sep:]); open != "" {
			sep += len(open)
		}
		return valueAt(s, word, sep, openQuote, colon)
	case isFlag:
		gap := flagGap.FindString(s[at:])
		if gap == "" || at+len(gap) >= len(s) || s[at+len(gap)] == '-' {
			return span{}, false
		}
		return valueAt(s, word, at+len(gap), "", true)
	case sep > at && (isFirstOnLine(s, word.from) || isDirective(s[word.from:word.to])):
		// auth_pass VALUE, password VALUE in a .netrc
		v, ok := valueAt(s, word, sep, "", true)
		rest, _, _ := strings.Cut(s[min(v.to, len(s)):], "\n")
		return v, ok && (isDirective(s[word.from:word.to]) || strings.Trim(rest, " \t\r\"'") == "")
	case sep > at && (afterLogin.MatchString(s[max(0, word.from-120):word.from]) || s[word.from:word.to] == "auth"):
		return valueAt(s, word, sep, "", true)
	}
	return span{}, false
}

var (
	// listOpen matches the start of a list in JSON or in YAML's flow style.
	listOpen = regexp.MustCompile(`^\[\s*`)
	// lineContinuation matches a backslash that continues a command on the next line.
	lineContinuation = regexp.MustCompile(`^\\\r?\n[ \t]*`)
	// flagGap matches what separates a flag from its value: a line continuation, spaces, or the
	// separator between two list elements.
	flagGap = regexp.MustCompile(`^(?:["']?[ \t]*\\\r?\n[ \t]*|["']?\s*,\s*|["']?[ \t]+|["']?\s*\n\s*-[ \t]+)`)
	// pairGap matches what separates a name entry from its value entry, including comments.
	pairGap = regexp.MustCompile(`^(?:["'\\,\s]|#.*)*`)
	// afterLogin matches what precedes a password in a .netrc file or an HAProxy userlist.
	afterLogin = regexp.MustCompile(`\b(?:login|user|account)\s+\S+\s+$`)
	// lineHead matches what can precede the first name on a line: the timestamp of a container log or
	// a journal, the dash of a list item, or a shell's export.
	lineHead = regexp.MustCompile(`^(?:\d{4}-\d\d-\d\d\S* (?:std(?:out|err) [FP] |\S+ \S+: )?)?[ \t]*(?:- +)*(?:(?:export|set|declare -x) +)?["']?$`)
)

// isDirective reports whether name is a configuration directive, such as auth_pass or requirepass,
// that is followed by a space and one value.
func isDirective(name string) bool {
	words := wordsOf(name)
	if len(words) == 0 {
		return false
	}
	last := words[len(words)-1]
	return (len(words) > 1 || len(last) > len("password")) && (strings.HasSuffix(last, "pass") || strings.HasSuffix(last, "password") || last == "masterauth")
}

func isFirstOnLine(s string, at int) bool {
	return lineHead.MatchString(s[strings.LastIndexByte(s[:at], '\n')+1 : at])
}

func leadingBlanks(s string) int { return len(s) - len(strings.TrimLeft(s, " \t")) }

// valueAt returns the span of the value that starts at offset at. openQuote is a quote that was opened
// before the name and closes after the value. mayBeProse is true if the name might be followed by an error
// message instead of a value.
func valueAt(s string, word span, at int, openQuote string, mayBeProse bool) (span, bool) {
	if at >= len(s) {
		return span{}, false
	}
	if q := quoteAt(s, at); q != "" {
		if v, ok := tripleQuoted(s, at, q); ok {
			return v, true
		}
		from := at + len(q)
		return span{from, closingQuote(s, from, q, isFirstOnLine(s, word.from))}, true
	}
	// Without quotes, the value ends at a delimiter. After the first name on a line, it takes the whole line.
	bare := span{at, at + bareEnd(s[at:])}
	firstOnLine := isFirstOnLine(s, word.from)
	switch {
	case mayBeProse && !firstOnLine && startsError(s[bare.from:bare.to]):
		return span{}, false
	case openQuote != "":
		return span{at, closingQuote(s, at, openQuote, false)}, true
	case firstOnLine && (s[at] == '|' || s[at] == '>'):
		return span{at, blockEnd(s, word.from, at)}, true
	case firstOnLine && (s[word.from] != '-' || strings.HasSuffix(s[:word.from], "- ")) && !flowContinues.MatchString(s[at:]):
		return span{at, at + lineEnd(s[at:])}, true
	}
	return bare, bare.to > bare.from
}

// tripleQuoted finds a TOML or Python triple-quoted string, which can contain quotes and newlines. An
// unterminated one extends to the end of its line.
func tripleQuoted(s string, at int, quote string) (span, bool) {
	three := strings.Repeat(quote, 3)
	if !strings.HasPrefix(s[at:], three) {
		return span{}, false
	}
	from := at + len(three)
	if n := strings.Index(s[from:], three); n >= 0 && strings.Count(s[from:from+n], "\n") <= 60 {
		return span{from, from + n}, true
	}
	return span{from, from + lineEnd(s[from:])}, true
}

// flowContinues matches a value that is followed by more names on the same line.
var flowContinues = regexp.MustCompile(`^[^\s,]+,\s*["']?[A-Za-z_.-]+["']?\s*[:=]`)

func lineEnd(s string) int {
	if end := strings.IndexAny(s, "\r\n"); end >= 0 {
		return end
	}
	return len(s)
}

// bareEnd returns where an unquoted value ends: at white space, a quote, the next mount option or the
// next URL query parameter.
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

// blockEnd returns where a YAML block scalar ends: before the first line that is not indented more
// than its key.
func blockEnd(s string, keyAt, at int) int {
	indent := keyAt - (strings.LastIndexByte(s[:keyAt], '\n') + 1)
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

// quoteAt returns the quote that starts at the offset, including the backslashes that escape it.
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

// quoteBefore returns the quote that ends at the offset, including the backslashes that escape it.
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

// closingQuote returns where a quoted value ends: at the same quote with the same level of escaping,
// or at the end of the line. If multiline is true, as in a configuration file, it can span several lines.
func closingQuote(s string, from int, quote string, multiline bool) int {
	mark, escapes := quote[len(quote)-1], len(quote)-1
	slashes := 0
	for i := from; i < len(s); i++ {
		switch {
		case s[i] == '\\':
			slashes++
			continue
		case s[i] == '\n' && (!multiline || strings.Count(s[from:i], "\n") > 20):
			return i
		case s[i] != mark: // an ordinary character
		case escapes > 0 && slashes <= escapes:
			return i - slashes
		case escapes == 0 && mark == '\'' && i+1 < len(s) && s[i+1] == '\'' && i > from:
			i++ // an escaped single quote in YAML
		case escapes == 0 && (slashes%2 == 0 || mark != '"'):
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

// redactSecretObjects redacts the data of Kubernetes Secrets in YAML, where every value is secret
// regardless of its key.
func redactSecretObjects(s string) string {
	if !strings.Contains(s, "kind:") || !secretKind.MatchString(s) {
		return s
	}
	docs := strings.Split(s, "\n---")
	for i, doc := range docs {
		if !secretKind.MatchString(doc) {
			continue
		}
		var out []string
		dataIndent := -1 // the indentation of the "data:" key, or -1 outside its block
		for line := range strings.SplitSeq(doc, "\n") {
			indent := len(line) - len(strings.TrimLeft(line, " "))
			if dataIndent >= 0 && strings.TrimSpace(line) != "" && indent <= dataIndent {
				dataIndent = -1
			}
			if m := dataBegins.FindStringSubmatch(line); m != nil {
				dataIndent = len(m[1])
			} else if m := dataEntry.FindStringSubmatch(line); m != nil && dataIndent >= 0 {
				line = m[1] + redacted
			} else if dataIndent >= 0 {
				continue // a continuation line of a value
			}
			out = append(out, line)
		}
		docs[i] = strings.Join(out, "\n")
	}
	return strings.Join(docs, "\n---")
}
