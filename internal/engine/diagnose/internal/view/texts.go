package view

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Prefixed returns the message "name: t".
func Prefixed(name string, t i18n.Text) i18n.Text {
	return i18n.Join([]i18n.Text{i18n.Verbatim(name), t}, ": ")
}

// FirstText returns the first message that is not empty.
func FirstText(texts ...i18n.Text) i18n.Text {
	for _, t := range texts {
		if !t.IsZero() {
			return t
		}
	}
	return i18n.Text{}
}

// FirstFewTexts is like FirstFew for messages.
func FirstFewTexts(list []i18n.Text) i18n.Text {
	if len(list) > 5 {
		list = append(slices.Clone(list[:5]), i18n.Verbatim("…"))
	}
	return i18n.Join(list, ", ")
}

// FirstFew joins the first five items of a list, and marks the rest with an ellipsis.
func FirstFew(list []string) string {
	if len(list) > 5 {
		return strings.Join(list[:5], ", ") + ", …"
	}
	return strings.Join(list, ", ")
}
