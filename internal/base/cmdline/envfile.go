package cmdline

import "strings"

// EnvFile parses the NAME=VALUE lines of an environment file as systemd does (systemd.exec(5),
// EnvironmentFile=; src/basic/env-file.c): quotes are special only at the beginning of a value, and a
// backslash does not continue a name or a comment. An "export" before a name is ignored, because
// shells read the same files.
func EnvFile(text string) []string {
	var out []string
	for text != "" {
		line, rest := text, ""
		if i := strings.IndexAny(text, "\r\n"); i >= 0 {
			line, rest = text[:i], text[i+1:]
		}
		trimmed := strings.TrimLeft(line, " \t")
		name, _, ok := strings.Cut(trimmed, "=")
		if trimmed == "" || trimmed[0] == '#' || trimmed[0] == ';' || !ok {
			text = rest
			continue
		}
		begin := len(line) - len(trimmed) + len(name) + 1
		value, size := envValue(text[begin:])
		text = text[begin+size:]
		if name = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(name), "export ")); name != "" {
			out = append(out, name+"="+value)
		}
	}
	return out
}

// envValue parses the value at the start of s. It also returns the number of bytes consumed, up to
// the end of the value's last line.
func envValue(s string) (value string, size int) {
	var b strings.Builder
	quote, plain := byte(0), false // plain: unquoted text has begun, so quotes are literal
	end := -1                      // end of the quoted or escaped part, which must not be trimmed
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case quote == 0 && (c == '\n' || c == '\r'):
			return trimValue(b.String(), end), i + 1
		case c == '\\' && quote != '\'' && i+1 < len(s):
			i++
			next := s[i]
			if quote == '"' && !strings.ContainsRune("\"\\`$\n", rune(next)) {
				b.WriteByte('\\')
			}
			if next != '\n' {
				b.WriteByte(next)
				end = b.Len()
			}
			plain = plain || quote == 0
		case quote != 0 && c == quote:
			quote, end = 0, b.Len()
		case quote == 0 && !plain && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && !plain && (c == ' ' || c == '\t'): // leading blanks are skipped
		default:
			plain = plain || quote == 0
			b.WriteByte(c)
		}
	}
	return trimValue(b.String(), end), len(s)
}

// trimValue removes trailing blanks from s, except within its first protected bytes.
func trimValue(s string, protected int) string {
	protected = max(protected, 0)
	return s[:protected] + strings.TrimRight(s[protected:], " \t")
}

// QuoteEnv quotes a value for an environment file so that systemd reads it literally.
func QuoteEnv(value string) string {
	if value != "" && !strings.ContainsAny(value, " \t\r\n\"'\\`$#;") {
		return value
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`).Replace(value) + `"`
}
