package userfile

import (
	"bytes"
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// CheckYAMLCharacters looks for characters that an editor, a web page or an input method may have put
// into a YAML file that failed to load. Such a file looks correct on screen, and the YAML error points
// elsewhere. It returns nil if it finds none.
func CheckYAMLCharacters(path string, b []byte) error {
	if at := bytes.IndexByte(b, 0); at >= 0 {
		return zeroBytesError(path, b, at)
	}
	for at, r := range string(b) {
		if r == utf8.RuneError && !bytes.HasPrefix(b[at:], []byte(string(utf8.RuneError))) {
			line, column := position(b, at)
			return i18n.Errorf("%s:%d:%d: the file is not encoded in UTF-8: save it as UTF-8, or convert it with `iconv -f ENCODING -t UTF-8`", path, line, column)
		}
	}
	var all []error
	for n, line := range strings.Split(string(b), "\n") {
		inIndent, inComment := true, false
		column := 0
		for i, r := range line {
			column++
			inComment = inComment || r == '#' && (i == 0 || strings.ContainsRune(" \t", rune(line[i-1])))
			if inComment && !isControl(r) { // YAML rejects control characters even in comments
				continue
			}
			if what := characterProblem(r, inIndent); !what.IsZero() {
				all = append(all, i18n.Errorf("%s:%d:%d: %s", path, n+1, column, what))
				break // report one problem per line
			}
			inIndent = inIndent && (r == ' ' || r == '-')
		}
		if len(all) == 5 {
			break
		}
	}
	return errors.Join(all...)
}

// zeroBytesError reports the first run of zero bytes in a file. A file system leaves zeros where it
// had no time to write, so text may be missing and deleting them is not enough.
func zeroBytesError(path string, b []byte, at int) error {
	line, column := position(b, at)
	n := len(b[at:]) - len(bytes.TrimLeft(b[at:], "\x00"))
	return i18n.Errorf("%s:%d:%d: found zero bytes (%d), typical of a power loss, so text may be missing: restore an earlier copy of the file, or delete them and fill in what is missing",
		path, line, column, n)
}

// isControl reports whether YAML forbids a character everywhere.
func isControl(r rune) bool {
	return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n\u0085", r) || r == 0xfffe || r == 0xffff
}

// position returns the line and column of a byte offset, both starting at 1.
func position(b []byte, at int) (line, column int) {
	before := b[:at]
	return bytes.Count(before, []byte("\n")) + 1, utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
}

// characterProblem describes an invisible or look-alike character. It returns the zero Text for any
// other.
func characterProblem(r rune, inIndent bool) i18n.Text {
	switch {
	case r == 0x1b:
		return i18n.Textf("found an escape character (ESC), probably from terminal colors or arrow keys: delete it and the code after it, such as [0m")
	case isControl(r):
		return i18n.Textf("found an invisible character (U+%04X): delete it", r)
	case r == '\t' && inIndent:
		return i18n.Textf("found a tab: indent YAML with spaces only")
	case r == '\u00a0' || r == '\u202f' || r == '\u2007':
		return i18n.Textf("found a no-break space: replace it with an ordinary space")
	case r == '\u3000':
		return i18n.Textf("found a full-width space: replace it with an ordinary space")
	case r == '\u200b' || r == '\u200c' || r == '\u200d' || r == '\u2060' || r == '\ufeff':
		return i18n.Textf("found an invisible character (U+%04X): delete it", r)
	case strings.ContainsRune("：，［］｛｝＂＇－", r):
		return i18n.Textf("found a full-width %c: replace it with %c", r, r-0xfee0)
	case strings.ContainsRune("“”„‘’‚", r):
		return i18n.Textf("found a typographic quote %c: replace it with \" or '", r)
	case r == '–' || r == '—':
		return i18n.Textf("found a dash %c: replace it with -", r)
	}
	return i18n.Text{}
}

// IsInvisible reports whether r is a space or a format character that cannot be told from an ordinary space, or seen at all.
func IsInvisible(r rune) bool {
	return unicode.In(r, unicode.Zs, unicode.Cf) && !characterProblem(r, false).IsZero()
}
