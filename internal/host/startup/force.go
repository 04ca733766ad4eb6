package startup

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// forcedBy are the files in which --force-new-cluster stands, and all of them where
// it cannot be found.
func (s Start) forcedBy() []string {
	all, says := s.Files(), regexp.MustCompile(`(?i)force[-_]new[-_]cluster`)
	if s.unwritten != "" && slices.ContainsFunc(slices.Concat(s.argv, s.env), says.MatchString) {
		return []string{s.unwritten}
	}
	if found := slices.DeleteFunc(slices.Clone(all), func(f string) bool {
		b, err := os.ReadFile(f)
		return err == nil && !says.Match(b)
	}); len(found) > 0 {
		return found
	}
	return all
}

// WithoutForce takes --force-new-cluster out of the text of a unit, an environment
// file or etcd's configuration file, in every form that counts there.
func WithoutForce(text string) string {
	const value = `(?:"[^"\s]*"|'[^'\s]*'|\$\{[^}]*\}|\$?\w*)`
	whole := regexp.MustCompile(`^\s*(?:(?:export\s+)?["']?ETCD_FORCE_NEW_CLUSTER\s*=\s*` + value + `["']?|(?i:force-new-cluster)\s*:\s*\w+)\s*(?:#.*)?\s*$`)
	field := regexp.MustCompile(`((?i:force-new-cluster)["']?\s*:\s*)\w+`) // of JSON, whose commas have to stay right
	part := regexp.MustCompile(`(--?force-new-cluster|ETCD_FORCE_NEW_CLUSTER)(=` + value + `)?`)
	assigned := regexp.MustCompile(`ETCD_FORCE_NEW_CLUSTER=(?:"?\$\([^)]*\)"?|` + "`[^`]*`|" + value + `)`)
	var out strings.Builder
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(trimmed, "#"), strings.HasPrefix(trimmed, ";"):
			out.WriteString(line)
		case assigned.MatchString(line) && inShellSyntax(out.String(), line):
			out.WriteString(assigned.ReplaceAllString(line, "ETCD_FORCE_NEW_CLUSTER=false"))
		case whole.MatchString(line):
			out.WriteString(ending(out.String()))
		case !part.MatchString(line):
			out.WriteString(field.ReplaceAllString(line, "${1}false"))
		default:
			next := line
			for from := 0; ; {
				at := part.FindStringIndex(next[from:])
				if at == nil {
					break
				}
				a, b := from+at[0], from+at[1]
				if a > 0 && (wordByte(next[a-1]) || next[a-1] == '$' || next[a-1] == '{') || b < len(next) && wordByte(next[b]) {
					from = b // another flag that is called alike, or a look at the variable
					continue
				}
				next, from = cutWord(next, a, b)
			}
			if key := strings.TrimSpace(next); key != "Environment=" && key != "" {
				out.WriteString(next)
			} else {
				out.WriteString(ending(out.String()))
			}
		}
	}
	return out.String()
}

// inShellSyntax tells a line from which a shell would miss an assignment: it is one command of
// several, or may be the only one of a block.
func inShellSyntax(before, line string) bool {
	opens := regexp.MustCompile(`(?:\b(?:then|else|do)|[{()|&])(?:\s+#.*)*\s*$`)
	return strings.ContainsAny(line, ";|&(`") || opens.MatchString(before)
}

// ending is what stands for a line that is taken out: nothing, or an empty one where the
// line before would go on into the next.
func ending(before string) string {
	if strings.HasSuffix(strings.TrimRight(before, "\r\n"), `\`) {
		return "\n"
	}
	return ""
}

func wordByte(c byte) bool {
	return c == '-' || c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}

// cutWord takes a word out of a line, with quotes that hold nothing else and the
// blanks before it.
func cutWord(line string, a, b int) (string, int) {
	if a > 0 && b < len(line) && line[a-1] == line[b] && (line[b] == '"' || line[b] == '\'') &&
		(!strings.HasSuffix(line[:a-1], "=") || strings.TrimSpace(line[:a-1]) == "Environment=") {
		a, b = a-1, b+1
	}
	before := strings.TrimRight(line[:a], " \t")
	if len(before) == a { // the first of its value
		return line[:a] + strings.TrimLeft(line[b:], " \t"), a
	}
	return before + line[b:], len(before)
}
