package cmdline

import "strings"

// EnvFile reads the NAME=VALUE lines of an environment file as systemd does
// (systemd.exec(5), EnvironmentFile=; src/basic/env-file.c): quotes count at the
// beginning of a value only, and a backslash ends neither a name nor a comment.
// An "export" before a name is passed over, as the shells that read the same
// files do.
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

// envValue reads a value and tells how long it is in the text, up to the end of
// its last line.
func envValue(s string) (value string, size int) {
	var b strings.Builder
	quote, plain := byte(0), false
	end := -1 // of what is not to be trimmed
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
		case quote == 0 && !plain && (c == ' ' || c == '\t'):
		default:
			plain = plain || quote == 0
			b.WriteByte(c)
		}
	}
	return trimValue(b.String(), end), len(s)
}

// trimValue drops the blanks at the end of a value that no quote protects.
func trimValue(s string, protected int) string {
	protected = max(protected, 0)
	return s[:protected] + strings.TrimRight(s[protected:], " \t")
}

// QuoteEnv writes a value for an environment file so that systemd reads exactly
// it.
func QuoteEnv(value string) string {
	if value != "" && !strings.ContainsAny(value, " \t\r\n\"'\\`$#;") {
		return value
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`).Replace(value) + `"`
}
