package config

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// strange finds what an editor, a web page or an input method has put into a file
// that cannot be read: it looks right on the screen, and YAML's own complaint names
// something else. nil when there is nothing of the kind.
func strange(path string, b []byte) error {
	if at := bytes.IndexByte(b, 0); at >= 0 && !isWide(b) {
		return zeros(path, b, at)
	}
	if page := codePage(b); page != "" {
		at := 0
		for at < len(b) && b[at] != 0 {
			r, size := utf8.DecodeRune(b[at:])
			if r == utf8.RuneError && size <= 1 {
				break
			}
			at += size
		}
		line, column := place(b, at)
		return i18n.Errorf("%s:%d:%d: this file is written in %s, and has to be UTF-8: `iconv -f %s -t UTF-8 %s` makes it so", path, line, column, page, page, path)
	}
	var all []error
	for n, line := range strings.Split(string(b), "\n") {
		indent, comment := true, false
		column := 0
		for i, r := range line {
			column++
			comment = comment || r == '#' && (i == 0 || strings.ContainsRune(" \t", rune(line[i-1])))
			if comment && !isControl(r) { // YAML refuses these in comments, too
				continue
			}
			if what := letter(r, indent); what != "" {
				all = append(all, i18n.Errorf("%s:%d:%d: %s", path, n+1, column, what))
				break // the rest of the line is likely the same
			}
			indent = indent && (r == ' ' || r == '-')
		}
		if len(all) == 5 {
			break
		}
	}
	return errors.Join(all...)
}

// zeros tells of the first zeros in a file. A file system leaves them where it had no
// time to write, so text may be missing there: to delete them is not enough.
func zeros(path string, b []byte, at int) error {
	line, column := place(b, at)
	n := len(b[at:]) - len(bytes.TrimLeft(b[at:], "\x00"))
	return i18n.Errorf("%s:%d:%d: zero bytes stand here (%d), as a power cut leaves them, and text may be lost: put back an earlier copy of this file, or delete them and write what is missing",
		path, line, column, n)
}

// isWide tells UTF-16: by its mark, or by the zero that stands beside each Latin letter.
// Zeros of a power cut stand in a row.
func isWide(b []byte) bool {
	if bytes.HasPrefix(b, []byte{0xff, 0xfe}) || bytes.HasPrefix(b, []byte{0xfe, 0xff}) {
		return true
	}
	alone := 0
	for i := 1; i < len(b)-1; i++ {
		if b[i] == 0 && b[i-1] != 0 && b[i+1] != 0 {
			alone++
		}
	}
	return alone > (len(b)-bytes.Count(b, []byte{0}))/2
}

// isControl tells the characters that YAML allows nowhere.
func isControl(r rune) bool {
	return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n\u0085", r) || r == 0xfffe || r == 0xffff
}

// place is the line and column of a byte, both from 1 on.
func place(b []byte, at int) (line, column int) {
	before := b[:at]
	return bytes.Count(before, []byte("\n")) + 1, utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
}

// letter says what is wrong with a letter that is not what it looks like.
func letter(r rune, indent bool) string {
	switch {
	case r == 0x1b:
		return "an escape character (ESC) stands here, as a terminal's colours and arrow keys leave it: delete it and the code behind it, such as [0m"
	case isControl(r):
		return fmt.Sprintf("an invisible character (U+%04X) stands here: delete it", r)
	case r == '\t' && indent:
		return "a tab stands here: YAML is indented with blanks only"
	case r == '\u00a0' || r == '\u202f' || r == '\u2007':
		return "a no-break space stands here: write an ordinary blank"
	case r == '\u3000':
		return "a full-width space stands here: write an ordinary blank"
	case r == '\u200b' || r == '\u200c' || r == '\u200d' || r == '\u2060' || r == '\ufeff':
		return fmt.Sprintf("an invisible character (U+%04X) stands here: delete it", r)
	case strings.ContainsRune("：，［］｛｝＂＇－", r):
		return fmt.Sprintf("a full-width %c stands here: write %c", r, r-0xfee0)
	case strings.ContainsRune("“”„‘’‚", r):
		return fmt.Sprintf("a typographic quote %c stands here: write \" or '", r)
	case r == '–' || r == '—':
		return fmt.Sprintf("a dash %c stands here: write -", r)
	}
	return ""
}

// visible refuses a folder of etcd whose name ends in what nobody sees: its data would seem lost.
func (j *judge) visible(path []any, value string) {
	if r, _ := utf8.DecodeLastRuneInString(value); unicode.In(r, unicode.Zs, unicode.Cf) && letter(r, false) != "" {
		j.add(path, "it ends in an invisible character (U+%04X): delete it", r)
	}
}

// codePage names what a file is written in that is no UTF-8; empty when it is.
func codePage(b []byte) string {
	switch {
	case isWide(b):
		return "UTF-16"
	case utf8.Valid(b):
		return ""
	}
	// GBK writes a common Chinese character as two bytes from A1 on; in Western
	// text such bytes mostly stand alone, or between the letters of a word.
	pairs := true
	for i := 0; i < len(b); {
		run := 0
		for i+run < len(b) && b[i+run] >= 0x80 {
			pairs = pairs && b[i+run] >= 0xa1
			run++
		}
		inWord := run == 2 && i > 0 && i+run < len(b) && isSmall(b[i-1]) && isSmall(b[i+run]) && b[i] >= 0xdf && b[i+1] >= 0xdf
		pairs = pairs && run%2 == 0 && !inWord
		i += run + 1
	}
	if pairs {
		return "GBK"
	}
	return "WINDOWS-1252"
}

func isSmall(c byte) bool { return 'a' <= c && c <= 'z' }
