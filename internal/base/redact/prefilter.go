package redact

import (
	"regexp"
	"strings"
)

// mayMatch returns false only if re cannot match s. It covers the expressions whose hints occur in
// most logs, such as "7z" at the end of a timestamp, by checking one part that every match has.
func mayMatch(re *regexp.Regexp, s string) bool {
	switch re {
	case bootstrap:
		return occurs(s, ".", func(before, after string) bool { return leading(after, isLowerOrDigit) == 16 && len(before) >= 6 })
	case pgpass:
		return occurs(s, ":", func(_, after string) bool {
			port := leading(after, func(c byte) bool { return isDigit(c) || c == '*' })
			return port > 0 && (port >= 4 || after[0] == '*') && len(after) > port+1 && after[port] == ':' && after[port+1] != ' '
		})
	case dsnPair:
		return occurs(s, "@", func(before, _ string) bool {
			i := strings.LastIndexAny(before, ":@/\" \n")
			return i >= 0 && before[i] == ':'
		})
	case userAdd:
		return occurs(s, "user", func(_, after string) bool { return strings.HasPrefix(after[leading(after, isSpace):], "add") })
	case loginP, mysqlP, lowerP:
		return occurs(s, "-p", followsSpace)
	case upperP:
		return occurs(s, "-P", followsSpace)
	}
	return true
}

// occurs reports whether fits accepts the text around any occurrence of literal in s.
func occurs(s, literal string, fits func(before, after string) bool) bool {
	for at := 0; ; at++ {
		i := strings.Index(s[at:], literal)
		if i < 0 {
			return false
		}
		at += i
		if fits(s[:at], s[at+len(literal):]) {
			return true
		}
	}
}

// leading counts the bytes at the start of s that are in a class.
func leading(s string, inClass func(byte) bool) int {
	n := 0
	for n < len(s) && inClass(s[n]) {
		n++
	}
	return n
}

// isNumberOrID reports whether a word has only the characters of timestamps, IP addresses and
// hexadecimal IDs. These are most of a log's distinct words, and none can name a secret.
func isNumberOrID(word string) bool {
	return leading(word, func(c byte) bool {
		return isDigit(c) || c >= 'a' && c <= 'f' || c == '.' || c == '-' || c == 'T' || c == 'Z'
	}) == len(word)
}

func followsSpace(before, _ string) bool { return before != "" && isSpace(before[len(before)-1]) }

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLowerOrDigit(c byte) bool { return isDigit(c) || c >= 'a' && c <= 'z' }
