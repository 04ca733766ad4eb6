package access

import (
	"crypto/rand"
	_ "embed"
	"html/template"
	"net/http"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

//go:embed notice.html
var noticeHTML string

// notice is a page that needs no session. It is self-contained, because the path of the console's
// assets is secret, and it says nothing about the cluster.
type notice struct {
	status                int
	Title, Advice, Button i18n.Text
	// Resume labels a link to the browser's session. It is shown only if there is one.
	Resume i18n.Text
}

func (g *Guard) show(w http.ResponseWriter, r *http.Request, n notice) {
	nonce := rand.Text()
	w.Header().Set("Content-Security-Policy", basePolicy+"; img-src data:; connect-src 'self'; style-src 'nonce-"+nonce+"'; script-src 'nonce-"+nonce+"'")
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(n.status)
	_ = g.notices.Execute(w, map[string]any{"Notice": n, "Lang": g.language(r), "Nonce": nonce, "Page": rand.Text()}) // the client may have gone
}

func noticeTemplate() *template.Template { return template.Must(template.New("").Parse(noticeHTML)) }

func welcome(mayAct bool) notice {
	advice := i18n.Textf("This link works once. It starts a read-only session in this browser.")
	if mayAct {
		advice = i18n.Textf("This link works once. It starts a session in this browser that can make and approve plans.")
	}
	return notice{status: http.StatusOK, Title: i18n.Textf("Sign in"), Advice: advice, Button: i18n.Textf("Open the console")}
}

func askForLink() i18n.Text {
	return i18n.Textf("For a new link, press Enter in the terminal where the console runs, or ask the person who started it.")
}

func resume() i18n.Text { return i18n.Textf("This browser is already signed in. Open the console.") }

func invalidLink() notice {
	return notice{status: http.StatusForbidden, Title: i18n.Textf("This link has expired or was already used"), Advice: askForLink(), Resume: resume()}
}

func noSession() notice {
	return notice{status: http.StatusForbidden, Title: i18n.Textf("You need a link to sign in"), Advice: askForLink(), Resume: resume()}
}

func foreignHost() notice {
	return notice{status: http.StatusForbidden, Title: i18n.Textf("This host name is not allowed"),
		Advice: i18n.Textf("Use the address that the console printed, or start it with --allow-host NAME.")}
}

func otherOrigin() notice {
	return notice{status: http.StatusForbidden, Title: i18n.Textf("This request came from another site"),
		Advice: i18n.Textf("Nothing was changed. The console accepts requests only from its own pages.")}
}

func tooFrequent() notice {
	return notice{status: http.StatusTooManyRequests, Title: i18n.Textf("Too many requests"),
		Advice: i18n.Textf("Wait a few seconds, and reload the page.")}
}

func tooLarge() notice {
	return notice{status: http.StatusRequestEntityTooLarge, Title: i18n.Textf("This request is too large"),
		Advice: i18n.Textf("Nothing was changed. Select fewer objects, or run the command in a terminal.")}
}

func malformed() notice {
	return notice{status: http.StatusBadRequest, Title: i18n.Textf("This request is malformed"),
		Advice: i18n.Textf("Check that the address was copied completely.")}
}
