package i18n

import "strings"

// Language is a language that Salvor can print.
type Language string

// The supported languages.
const (
	English Language = "en"
	Chinese Language = "zh"
)

// ParseLanguage accepts "en" and "zh".
func ParseLanguage(s string) (Language, error) {
	switch l := Language(s); l {
	case English, Chinese:
		return l, nil
	}
	return "", Errorf("unknown language %q: use en or zh", s)
}

// FromLocale returns the language that the POSIX locale variables select. Like other programs,
// it uses the first of LC_ALL, LC_MESSAGES and LANG that is set.
func FromLocale(getenv func(string) string) Language {
	for _, name := range []string{"LC_ALL", "LC_MESSAGES", "LANG"} {
		switch locale := getenv(name); {
		case locale == "zh", strings.HasPrefix(locale, "zh_"), strings.HasPrefix(locale, "zh."):
			return Chinese
		case locale != "":
			return English
		}
	}
	return English
}

// Tag returns the BCP 47 language tag. Browsers use it to choose the glyphs.
func (l Language) Tag() string {
	if l == Chinese {
		return "zh-Hans"
	}
	return "en"
}
