package i18n

// Documents that scripts or other versions of Salvor read store a message twice: as an English
// string, and as a Text in a sibling field, such as "why" and "whyText". The functions in this file
// write and read such a pair.

// Record returns the values for an English field and its sibling. The sibling is the zero Text if
// it would add nothing.
func Record(t Text) (english string, sibling Text) {
	if !t.IsTranslatable() {
		return t.String(), Text{}
	}
	return t.String(), t
}

// Recorded returns the message that an English field and its sibling hold. The English wins if the
// two differ: an older version wrote no sibling, a newer one may word it differently, and
// redaction may have changed only the English.
func Recorded(english string, sibling Text) Text {
	if sibling.String() != english {
		return Verbatim(english)
	}
	return sibling
}

// RecordedAll is [Recorded] for lists.
func RecordedAll(english []string, siblings []Text) []Text {
	var all []Text
	for i, line := range english {
		var sibling Text
		if i < len(siblings) {
			sibling = siblings[i]
		}
		all = append(all, Recorded(line, sibling))
	}
	return all
}

// Strings renders messages in English. It returns nil only if texts is nil.
func Strings(texts []Text) []string {
	if texts == nil {
		return nil
	}
	all := make([]string, len(texts))
	for i, t := range texts {
		all[i] = t.String()
	}
	return all
}
