package messages

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var verb = regexp.MustCompile(`%[-+#.0-9]*(?:\[(\d+)\])?[a-zA-Z%]`)

// HasWords reports whether a format has anything to translate, unlike "%s: %w".
func HasWords(format string) bool {
	return strings.ContainsFunc(strings.ToLower(verb.ReplaceAllString(format, "")), func(r rune) bool { return r >= 'a' && r <= 'z' })
}

// arguments returns the numbers of the arguments that a format uses, sorted.
func arguments(format string) []int {
	var used []int
	next := 1
	for _, m := range verb.FindAllStringSubmatch(format, -1) {
		if m[0] == "%%" {
			continue
		}
		if n, err := strconv.Atoi(m[1]); err == nil {
			next = n
		}
		used = append(used, next)
		next++
	}
	slices.Sort(used)
	return slices.Compact(used)
}

// CheckTranslation returns an error if chinese cannot stand in for the format english.
func CheckTranslation(english, chinese string) error {
	switch {
	case chinese == "":
		return errors.New("no Chinese translation")
	case HasWords(english) && !slices.Equal(arguments(english), arguments(chinese)):
		return fmt.Errorf("the translation uses arguments %v, want %v", arguments(chinese), arguments(english))
	case strings.HasSuffix(english, "\n") != strings.HasSuffix(chinese, "\n"):
		return errors.New("only one of the languages ends with a newline")
	}
	return nil
}

// Sync checks that each named PO file in dir has exactly the given messages, in order, with valid
// translations. With update, it first rewrites the files: it keeps the translations found in any
// file in dir, drops unused messages and adds new ones with an empty msgstr.
//
// A translation may be missing, except with SALVOR_RELEASE=1.
func Sync(dir string, files map[string][]i18n.Message, update bool) error {
	entries, err := readAll(dir)
	if err != nil {
		return err
	}
	translations := map[i18n.Message]string{}
	for _, e := range entries {
		if e.Translation != "" {
			translations[wording(e.Message)] = e.Translation
		}
	}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path, want := filepath.Join(dir, name), render(files[name], translations)
		if update {
			errs = append(errs, os.WriteFile(path, []byte(want), 0o644))
		} else if got, _ := os.ReadFile(path); string(got) != want {
			errs = append(errs, fmt.Errorf("%s does not list the messages of the source: run this test with -update", name))
		}
		for _, m := range files[name] {
			chinese := translations[wording(m)]
			if chinese == "" && os.Getenv("SALVOR_RELEASE") == "" {
				continue
			}
			if err := CheckTranslation(m.Format, chinese); err != nil {
				errs = append(errs, fmt.Errorf("%s: %q: %w", name, m.Key(), err))
			}
		}
	}
	return errors.Join(errs...)
}

// wording returns what a translation depends on. Chinese has no singular forms.
func wording(m i18n.Message) i18n.Message {
	m.Format = i18n.Message{Format: m.Format}.Key()
	return m
}

// Retired returns the messages in dir that are no longer among the used ones, which are given by key,
// and that have an ID or are already in retired.po. They stay, because stored cases may contain them.
func Retired(dir string, used map[string]i18n.Message) (retired []i18n.Message, err error) {
	entries, err := readAll(dir)
	data, _ := os.ReadFile(filepath.Join(dir, "retired.po")) // readAll reports these errors
	kept, _ := i18n.ParsePO(string(data))
	for _, e := range entries {
		if _, ok := used[e.Key()]; !ok && (e.ID != "" || slices.Contains(kept, e)) {
			retired = append(retired, e.Message)
		}
	}
	slices.SortFunc(retired, func(a, b i18n.Message) int { return strings.Compare(a.Key(), b.Key()) })
	return slices.Compact(retired), err
}

// AnyUntranslated reports whether a message in dir has no translation yet.
func AnyUntranslated(dir string) bool {
	entries, _ := readAll(dir) // Sync reports the error
	return slices.ContainsFunc(entries, func(e i18n.Entry) bool { return e.Translation == "" })
}

func readAll(dir string) ([]i18n.Entry, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.po"))
	if err != nil {
		return nil, err
	}
	var all []i18n.Entry
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		entries, err := i18n.ParsePO(string(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, entries...)
	}
	return all, nil
}

func render(messages []i18n.Message, translations map[i18n.Message]string) string {
	var b strings.Builder
	b.WriteString(`msgid ""` + "\n" + `msgstr "Language: zh_CN\nContent-Type: text/plain; charset=UTF-8\n"` + "\n")
	for _, m := range messages {
		if m.ID != "" {
			fmt.Fprintf(&b, "\nmsgctxt %s", quote(m.ID))
		}
		fmt.Fprintf(&b, "\nmsgid %s\nmsgstr %s\n", quote(m.Format), quote(translations[wording(m)]))
	}
	return b.String()
}

// quote returns s as a PO string, with each of its lines on a line of its own.
func quote(s string) string {
	if !strings.Contains(strings.Trim(s, "\n"), "\n") {
		return strconv.QuoteToGraphic(s)
	}
	quoted := `""`
	for line := range strings.Lines(s) {
		quoted += "\n" + strconv.QuoteToGraphic(line)
	}
	return quoted
}
