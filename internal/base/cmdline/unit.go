package cmdline

import (
	"slices"
	"strconv"
	"strings"
)

// Service returns the assignments of a unit file's [Service] section, with
// continued lines joined and comments left out (systemd.syntax(7)).
func Service(text string) [][2]string {
	var out [][2]string
	section, pending := "", ""
	for line := range strings.Lines(text + "\n\n") { // the end of the file also ends a continued line
		line = strings.TrimRight(line, "\r\n")
		trimmed := strings.TrimSpace(line)
		if strings.HasPrefix(trimmed, "#") || strings.HasPrefix(trimmed, ";") {
			continue // also in the middle of a continued line
		}
		if rest, more := strings.CutSuffix(line, `\`); more {
			pending += rest + " "
			continue
		}
		trimmed = strings.TrimSpace(pending + line)
		pending = ""
		if strings.HasPrefix(trimmed, "[") {
			section = trimmed
			continue
		}
		if key, value, ok := strings.Cut(trimmed, "="); ok && section == "[Service]" {
			out = append(out, [2]string{strings.TrimSpace(key), strings.TrimSpace(value)})
		}
	}
	return out
}

// Start holds the settings in a unit's [Service] section that determine how its program is started.
type Start struct {
	// Argv has specifiers expanded, but not variables. Prefix holds the characters that preceded its
	// first word (systemd.service(5), "special executable prefixes").
	Argv   []string
	Prefix string
	Dir    string
	Env    []string
	// EnvFiles are as written in the unit, with a leading "-" for an optional file.
	EnvFiles []string
	// Unset lists the variables that are removed from the final environment.
	Unset []string
}

// Environment returns env without the variables in Unset.
func (s Start) Environment(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.Contains(s.Unset, name) || slices.Contains(s.Unset, e)
	})
}

// ReadStart applies the assignments of a unit and its drop-ins in order. An empty assignment resets
// the setting.
func ReadStart(lines [][2]string, spec *strings.Replacer) Start {
	var s Start
	exec := ""
	for _, l := range lines {
		value := l[1]
		switch l[0] {
		case "ExecStart":
			exec = value
		case "WorkingDirectory":
			s.Dir = spec.Replace(strings.TrimPrefix(value, "-"))
		case "Environment":
			if value == "" {
				s.Env = nil
			}
			for _, w := range Words(value) {
				s.Env = append(s.Env, spec.Replace(w))
			}
		case "UnsetEnvironment":
			if value == "" {
				s.Unset = nil
			}
			s.Unset = append(s.Unset, Words(value)...)
		case "EnvironmentFile":
			if value == "" {
				s.EnvFiles = nil
			} else {
				s.EnvFiles = append(s.EnvFiles, spec.Replace(value))
			}
		}
	}
	for _, w := range Words(exec) {
		s.Argv = append(s.Argv, spec.Replace(w))
	}
	if len(s.Argv) > 0 {
		program := strings.TrimLeft(s.Argv[0], "@-:+!|")
		s.Prefix, s.Argv[0] = strings.TrimSuffix(s.Argv[0], program), program
	}
	if strings.Contains(s.Prefix, "@") && len(s.Argv) > 1 {
		s.Argv = append(s.Argv[:1], s.Argv[2:]...) // "@" puts argv[0] after the path
		s.Prefix = strings.ReplaceAll(s.Prefix, "@", "")
	}
	return s
}

// Specifiers returns a replacer for the specifiers that etcd units commonly use (systemd.unit(5)).
func Specifiers(unit, hostname string) *strings.Replacer {
	full := strings.TrimSuffix(unit, ".service")
	prefix, instance, _ := strings.Cut(full, "@")
	short, _, _ := strings.Cut(hostname, ".")
	return strings.NewReplacer("%%", "%", "%n", unit, "%N", full, "%p", prefix, "%P", prefix, "%i", instance, "%I", instance,
		"%H", hostname, "%l", short, "%t", "/run", "%S", "/var/lib", "%L", "/var/log", "%E", "/etc")
}

// Words splits a unit file value as systemd does: at blanks, honoring quotes, and with C escapes both
// inside and outside quotes (systemd.syntax(7), "Quoting").
func Words(s string) []string {
	var out []string
	var word strings.Builder
	quote, inWord := byte(0), false
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '\\' && i+1 < len(s):
			n := unescape(&word, s[i+1:])
			i += n
			inWord = true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, inWord = c, true
		case quote == 0 && isBlank(c):
			if inWord {
				out = append(out, word.String())
			}
			word.Reset()
			inWord = false
		default:
			word.WriteByte(c)
			inWord = true
		}
	}
	if inWord {
		out = append(out, word.String())
	}
	return out
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

// unescape decodes the escape sequence at the start of s, which follows a backslash. It returns the
// number of bytes consumed.
func unescape(to *strings.Builder, s string) int {
	if i := strings.IndexByte("abfnrtvs", s[0]); i >= 0 {
		to.WriteByte("\a\b\f\n\r\t\v "[i])
		return 1
	}
	base, from, size := 16, 1, 0
	switch {
	case s[0] == 'x':
		size = 2
	case s[0] == 'u':
		size = 4
	case s[0] == 'U':
		size = 8
	case s[0] >= '0' && s[0] <= '7':
		base, from, size = 8, 0, 3
	}
	if size > 0 && len(s) >= from+size {
		if n, err := strconv.ParseUint(s[from:from+size], base, 32); err == nil {
			if s[0] == 'u' || s[0] == 'U' {
				to.WriteRune(rune(n))
			} else {
				to.WriteByte(byte(n))
			}
			return from + size
		}
	}
	to.WriteByte(s[0])
	return 1
}

// Quote quotes a word for a unit file so that systemd reads it literally, without expanding
// specifiers or variables.
func Quote(word string) string {
	var b strings.Builder
	b.WriteByte('"')
	for i := 0; i < len(word); i++ {
		switch c := word[i]; {
		case c == '"' || c == '\\':
			b.WriteString(`\` + string(rune(c)))
		case c == '%' || c == '$':
			b.WriteByte(c)
			b.WriteByte(c)
		case c == '\n':
			b.WriteString(`\n`)
		case c < ' ' || c == 0x7f:
			b.WriteString(`\x` + strconv.FormatUint(uint64(c)>>4, 16) + strconv.FormatUint(uint64(c)&15, 16))
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// Expand expands variables as systemd does (systemd.service(5)). ${NAME} is replaced within a word. A
// word that is just $NAME is replaced by the words of the value. $$ is a literal dollar sign.
func Expand(argv, env []string) []string {
	var out []string
	for i, w := range argv {
		name, alone := strings.CutPrefix(w, "$")
		if i > 0 && alone && name != "" && !strings.ContainsAny(name, "${}(/= ") {
			out = append(out, Words(Lookup(env, name))...)
			continue
		}
		out = append(out, expandBraces(w, env))
	}
	return out
}

// expandBraces replaces each ${NAME} in a word with its value in env, and $$ with $.
func expandBraces(w string, env []string) string {
	var b strings.Builder
	for i := 0; i < len(w); i++ {
		rest := w[i:]
		end := strings.IndexByte(rest, '}')
		switch {
		case strings.HasPrefix(rest, "$$"):
			b.WriteByte('$')
			i++
		case strings.HasPrefix(rest, "${") && end > 0:
			b.WriteString(variableValue(rest[2:end], env))
			i += end
		default:
			b.WriteByte(w[i])
		}
	}
	return b.String()
}

// variableValue returns the value of ${NAME} or ${NAME:-default}, given the text between the braces.
func variableValue(inner string, env []string) string {
	name, fallback, _ := strings.Cut(inner, "-")
	if v := Lookup(env, strings.TrimSuffix(name, ":")); v != "" {
		return v
	}
	return fallback
}

// Lookup returns the last value for name in a list of NAME=VALUE entries.
func Lookup(env []string, name string) string {
	value := ""
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			value = v
		}
	}
	return value
}
