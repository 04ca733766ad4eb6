package page

import (
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// A reader chooses a language or a theme with a query parameter on any page. The choice is kept in
// a cookie of the same name, with this prefix.
const cookiePrefix = "salvor-"

func preferenceValues() map[string][]string {
	return map[string][]string{"lang": {"en", "zh"}, "theme": {"auto", "light", "dark"}}
}

// savePreferences stores the choices in a request's query and redirects to the page without them.
// It reports whether there were any.
func (s Site) savePreferences(w http.ResponseWriter, r *http.Request) (saved bool) {
	query := r.URL.Query()
	for name, values := range preferenceValues() {
		if value := query.Get(name); onlyReads(r) && slices.Contains(values, value) {
			http.SetCookie(w, &http.Cookie{Name: cookiePrefix + name, Value: value, Path: s.Base + "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})
			query.Del(name)
			saved = true
		}
	}
	if saved {
		http.Redirect(w, r, strings.TrimSuffix(r.URL.EscapedPath()+"?"+query.Encode(), "?"), http.StatusSeeOther)
	}
	return saved
}

// preference returns the reader's choice, or "" if there is none.
func preference(r *http.Request, name string) string {
	if c, err := r.Cookie(cookiePrefix + name); err == nil && slices.Contains(preferenceValues()[name], c.Value) {
		return c.Value
	}
	return ""
}

// Language returns the language that the reader chose, or else preset, or else the browser's.
func Language(r *http.Request, preset i18n.Language) i18n.Language {
	switch chosen := preference(r, "lang"); {
	case chosen != "":
		return i18n.Language(chosen)
	case preset != "":
		return preset
	case strings.HasPrefix(r.Header.Get("Accept-Language"), "zh"):
		return i18n.Chinese
	}
	return i18n.English
}
