package config

import (
	"strings"
	"testing"
	"unicode/utf16"
)

const plainFile = "cluster: t\nhosts:\n  - name: box\n    via: local\nmembers:\n  - name: m1\n    host: box\n    dataDir: /d\n    clientURLs: ['http://127.0.0.1:1']\n    peerURLs: ['http://127.0.0.1:2']\n    run: {systemd: etcd}\n"

// Invisible and look-alike characters are reported by name and position.
func TestParseReportsInvalidCharacters(t *testing.T) {
	if _, err := Parse("f", []byte(plainFile)); err != nil {
		t.Fatal(err)
	}
	wide := func(s string) string {
		out := []byte{0xff, 0xfe}
		for _, u := range utf16.Encode([]rune(s)) {
			out = append(out, byte(u), byte(u>>8))
		}
		return string(out)
	}
	for _, c := range []struct{ name, text, want string }{
		{"tab", strings.Replace(plainFile, "    via", "\tvia", 1), "f:4:1: found a tab"},
		{"no-break space", strings.Replace(plainFile, "    via", "    \u00a0via", 1), "f:4:5: found a no-break space"},
		{"no-break space after a colon", strings.Replace(plainFile, "via: ", "via:\u00a0", 1), "f:4:9: found a no-break space"},
		{"full-width colon", strings.Replace(plainFile, "via: ", "via：", 1), "f:4:8: found a full-width ："},
		{"Windows-1252", strings.Replace(plainFile, "cluster: t", "cluster: M\xfcnchen", 1), "f:1:11: the file is not encoded in UTF-8"},
		{"two Western letters in a row", plainFile + "# Gr\xf6\xdfe\n", "f:12:5: the file is not encoded in UTF-8"},
		{"no-break space after a path", strings.Replace(plainFile, "/d\n", "/d\u00a0\n", 1), "f:8:16: found a no-break space"},
		{"zero width after a path", strings.Replace(plainFile, "/d\n", "/d\u200b\n", 1), "f:8:16: found an invisible character"},
		{"GBK", strings.Replace(plainFile, "cluster: t", "cluster: \xba\xbc\xd6\xdd", 1), "f:1:10: the file is not encoded in UTF-8"},
		{"zeros at the end", plainFile + strings.Repeat("\x00", 4000), "f:12:1: found zero bytes (4000)"},
		{"zeros in the middle", strings.Replace(plainFile, "local", "lo\x00\x00\x00", 1), "f:4:12: found zero bytes (3)"},
		{"one zero", strings.Replace(plainFile, "local", "lo\x00al", 1), "f:4:12: found zero bytes (1)"},
		{"nothing but zeros", "\x00\x00\x00\x00", "f:1:1: found zero bytes (4)"},
		{"ESC", strings.Replace(plainFile, "local", "local\x1b[0m", 1), "f:4:15: found an escape character"},
		{"Ctrl-Z", plainFile + "\x1a", "f:12:1: found an invisible character (U+001A)"},
		{"DEL in a comment", plainFile + "# “a”\x7f\n", "f:12:6: found an invisible character (U+007F)"},
		{"UTF-16 without its mark", wide(plainFile)[2:], "f:1:2: found zero bytes"},
		{"UTF-16", wide(plainFile + "\tx: 1\n"), "f:12:1: found a tab"},
	} {
		_, err := Parse("f", []byte(c.text))
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v\nwant %s", c.name, err, c.want)
		}
	}
	for _, text := range []string{plainFile + "# a tab\tand “quotes” in a comment\n", strings.Replace(plainFile, "cluster: t", "cluster: 杭州", 1), wide(plainFile)} {
		if _, err := Parse("f", []byte(text)); err != nil {
			t.Errorf("%q: %v", text[:20], err)
		}
	}
}
