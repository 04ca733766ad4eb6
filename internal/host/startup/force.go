package startup

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// forcedBy returns the files that set --force-new-cluster, or all of the member's files if the
// setting cannot be located.
func (s Start) forcedBy() []string {
	all, mentionsForce := s.Files(), regexp.MustCompile(`(?i)force[-_]new[-_]cluster`)
	if s.commandSource != "" && slices.ContainsFunc(slices.Concat(s.argv, s.env), mentionsForce.MatchString) {
		return []string{s.commandSource}
	}
	found := slices.DeleteFunc(slices.Clone(all), func(f string) bool {
		b, err := os.ReadFile(f)
		return err == nil && !mentionsForce.Match(b) // an unreadable file may contain it
	})
	if len(found) > 0 {
		return found
	}
	return all
}

// WithoutForce removes --force-new-cluster, in every form that takes effect, from the text of a unit,
// an environment file or etcd's configuration file.
func WithoutForce(text string) string {
	const value = `(?:"[^"\s]*"|'[^'\s]*'|\$\{[^}]*\}|\$?\w*)`
	wholeLine := regexp.MustCompile(`^\s*(?:(?:export\s+)?["']?ETCD_FORCE_NEW_CLUSTER\s*=\s*` + value + `["']?|(?i:force-new-cluster)\s*:\s*\w+)\s*(?:#.*)?\s*$`)
	field := regexp.MustCompile(`((?i:force-new-cluster)["']?\s*:\s*)\w+`) // set to false: removing it could leave a stray comma in JSON
	flagOrVariable := regexp.MustCompile(`(--?force-new-cluster|ETCD_FORCE_NEW_CLUSTER)(=` + value + `)?`)
	assigned := regexp.MustCompile(`ETCD_FORCE_NEW_CLUSTER=(?:"?\$\([^)]*\)"?|` + "`[^`]*`|" + value + `)`)
	var out strings.Builder
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(trimmed, "#"), strings.HasPrefix(trimmed, ";"):
			out.WriteString(line)
		case assigned.MatchString(line) && inShellSyntax(out.String(), line):
			out.WriteString(assigned.ReplaceAllString(line, "ETCD_FORCE_NEW_CLUSTER=false"))
		case wholeLine.MatchString(line):
			out.WriteString(removedLine(out.String()))
		case !flagOrVariable.MatchString(line):
			out.WriteString(field.ReplaceAllString(line, "${1}false"))
		default:
			next := cutMatches(line, flagOrVariable)
			if key := strings.TrimSpace(next); key != "Environment=" && key != "" {
				out.WriteString(next)
			} else {
				out.WriteString(removedLine(out.String()))
			}
		}
	}
	return out.String()
}

// cutMatches removes the matches of pattern from a line, where they are whole words.
func cutMatches(line string, pattern *regexp.Regexp) string {
	for from := 0; ; {
		at := pattern.FindStringIndex(line[from:])
		if at == nil {
			return line
		}
		start, end := from+at[0], from+at[1]
		if start > 0 && (isWordByte(line[start-1]) || line[start-1] == '$' || line[start-1] == '{') || end < len(line) && isWordByte(line[end]) {
			from = end // a flag with a similar name, or a reference to the variable
			continue
		}
		line, from = cutWord(line, start, end)
	}
}

// inShellSyntax reports whether removing the assignment in line could break a shell script, because
// it is one of several commands on the line or may be the only command in a block.
func inShellSyntax(before, line string) bool {
	opens := regexp.MustCompile(`(?:\b(?:then|else|do)|[{()|&])(?:\s+#.*)*\s*$`)
	return strings.ContainsAny(line, ";|&(`") || opens.MatchString(before)
}

// removedLine returns the replacement for a removed line. That is nothing, unless the previous line
// ends in a backslash and needs an empty line to terminate it.
func removedLine(before string) string {
	if strings.HasSuffix(strings.TrimRight(before, "\r\n"), `\`) {
		return "\n"
	}
	return ""
}

func isWordByte(c byte) bool {
	return c == '-' || c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}

// cutWord removes line[a:b], along with any quotes that enclose only that word and the spaces before
// it. It returns the new line and the position of the cut.
func cutWord(line string, a, b int) (string, int) {
	quoted := a > 0 && b < len(line) && line[a-1] == line[b] && (line[b] == '"' || line[b] == '\'')
	// In NAME="word", the quotes belong to the assignment, and stay.
	if quoted && (!strings.HasSuffix(line[:a-1], "=") || strings.TrimSpace(line[:a-1]) == "Environment=") {
		a, b = a-1, b+1
	}
	before := strings.TrimRight(line[:a], " \t")
	if len(before) == a { // the word is the first in its value
		return line[:a] + strings.TrimLeft(line[b:], " \t"), a
	}
	return before + line[b:], len(before)
}
