package rules

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// Search returns the failures that match an error message, a part of one, or a log line that
// contains one. The longest match comes first. If no message matches, it looks for the words in
// the codes and titles. Case and punctuation are ignored.
func Search(text string) []Code {
	query := words(text)
	if query == "" {
		return nil
	}
	var byMessage, byTitle []Code
	score := map[Code]int{}
	for _, r := range table() {
		for _, message := range r.messages {
			score[r.code] = max(score[r.code], matchLength(query, message))
		}
		title := words(string(r.code) + " " + r.title)
		notInTitle := func(word string) bool { return !strings.Contains(title, words(word)) }
		switch {
		case score[r.code] > 0:
			byMessage = append(byMessage, r.code)
		case !slices.ContainsFunc(strings.Fields(query), notInTitle):
			byTitle = append(byTitle, r.code)
		}
	}
	if len(byMessage) == 0 {
		return byTitle
	}
	slices.SortStableFunc(byMessage, func(a, b Code) int { return cmp.Compare(score[b], score[a]) })
	return byMessage
}

// matchLength returns how much of query a rule's message accounts for, or 0 if neither contains
// the other. query is a result of words. An ellipsis in the message stands for any text.
func matchLength(query, message string) int {
	whole := words(message)
	if whole != query && strings.Contains(whole, query) {
		return len(query) - 1 // ranks just below an exact match
	}
	for part := range strings.SplitSeq(message, "…") {
		var found bool
		if _, query, found = strings.Cut(query, words(part)); !found {
			return 0
		}
	}
	return len(whole)
}

// words returns the words of text in lower case. Each has its own space on both sides, so that a
// substring search finds only whole words.
func words(text string) string {
	text = strings.NewReplacer(`\n`, " ", `\t`, " ").Replace(text) // escapes in JSON logs
	var b strings.Builder
	for word := range strings.FieldsFuncSeq(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		b.WriteString(" " + word + " ")
	}
	return b.String()
}
