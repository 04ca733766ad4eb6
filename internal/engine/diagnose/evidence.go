package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// verbatim converts lines that need no translation, such as names and paths, to messages.
func verbatim(lines []string) []i18n.Text {
	if lines == nil {
		return nil
	}
	out := make([]i18n.Text, len(lines))
	for i, line := range lines {
		out[i] = i18n.Verbatim(line)
	}
	return out
}

// prefixed returns the message "name: t".
func prefixed(name string, t i18n.Text) i18n.Text {
	return i18n.Join([]i18n.Text{i18n.Verbatim(name), t}, ": ")
}

// firstText returns the first message that is not empty.
func firstText(texts ...i18n.Text) i18n.Text {
	for _, t := range texts {
		if !t.IsZero() {
			return t
		}
	}
	return i18n.Text{}
}

// containsText reports whether texts has a message that reads the same as t.
func containsText(texts []i18n.Text, t i18n.Text) bool {
	return slices.Contains(i18n.Strings(texts), t.String())
}

// compareTexts orders messages by their English text.
func compareTexts(a, b i18n.Text) int { return strings.Compare(a.String(), b.String()) }

// firstFewTexts is like firstFew for messages.
func firstFewTexts(list []i18n.Text) i18n.Text {
	if len(list) > 5 {
		list = append(slices.Clone(list[:5]), i18n.Verbatim("…"))
	}
	return i18n.Join(list, ", ")
}
