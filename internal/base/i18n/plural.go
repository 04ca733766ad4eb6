package i18n

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// pluralForms matches "{is|are}", "{2:is|are}" and "{1:2:is|are}".
var pluralForms = regexp.MustCompile(`\{((?:\d+:)*)([^{}|%]*)\|([^{}|%]*)\}`)

// choosePlurals replaces each "{singular|plural}" in a format with one of its forms. It takes the
// singular if the argument of the preceding verb is 1. Numbers name other arguments instead, of
// which one must be 1: "%d of %d {pod|pods} {1:2:is|are} ready".
func choosePlurals(format string, args []string) string {
	if !strings.Contains(format, "|") {
		return format
	}
	isOne := func(arg int) bool { return arg >= 0 && arg < len(args) && args[arg] == "1" }
	var out strings.Builder
	copied := 0
	for _, m := range pluralForms.FindAllStringSubmatchIndex(format, -1) {
		start, end := m[0], m[1]
		numbers, singular, plural := format[m[2]:m[3]], format[m[4]:m[5]], format[m[6]:m[7]]
		out.WriteString(format[copied:start])
		switch counts := countArguments(format[:start], numbers); {
		case len(counts) == 0: // nothing is counted, so the braces are literal text
			out.WriteString(format[start:end])
		case slices.ContainsFunc(counts, isOne):
			out.WriteString(singular)
		default:
			out.WriteString(plural)
		}
		copied = end
	}
	return out.String() + format[copied:]
}

// countArguments returns the indexes of the arguments that choose a plural, given the format before
// it and its numbers.
func countArguments(before, numbers string) (indexes []int) {
	for number := range strings.SplitSeq(numbers, ":") {
		if n, err := strconv.Atoi(number); err == nil {
			indexes = append(indexes, n-1)
		}
	}
	if len(indexes) > 0 {
		return indexes
	}
	for v := range verbs(before) {
		if v.arg >= 0 {
			indexes = []int{v.arg}
		}
	}
	return indexes
}
