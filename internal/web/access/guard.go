// Package access decides where the console listens and who may use it. A one-time link becomes a
// session cookie, and every request is checked for its host, origin, session, size and rate.
package access

import (
	"context"
	"crypto/rand"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	cookieName  = "salvor-session"
	loginPrefix = "/login/"
	maxBodySize = 64 << 10

	basePolicy = "default-src 'none'; base-uri 'none'; frame-ancestors 'none'; form-action 'self'"
	pagePolicy = basePolicy + "; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'"
)

// Guard authenticates requests. It is safe for concurrent use.
type Guard struct {
	base            string
	hosts           []string
	language        func(*http.Request) i18n.Language
	links, sessions grants
	// repeats has the links that were just used, each joined with the secret of the page that used it.
	repeats   grants
	redeeming sync.Mutex // makes a link a repeat in one step
	notices   *template.Template
	// refusals limits the requests that are refused. They never count against a link or a session.
	refusals *rate.Limiter
}

// NewGuard returns a Guard that accepts the given host names, and loopback names, with any port.
func NewGuard(hosts []string, language func(*http.Request) i18n.Language) *Guard {
	return &Guard{base: "/" + strings.ToLower(rand.Text()), hosts: hosts, language: language,
		notices: noticeTemplate(), refusals: rate.NewLimiter(requestsPerSecond, requestBurst)}
}

// Base returns the random path below which the pages must be served. A browser sends a cookie to
// every port of a host, so only this path hides the cookie from other local servers.
func (g *Guard) Base() string { return g.base }

// NewLink returns a path that starts one session.
func (g *Guard) NewLink(mayAct bool) (path string, expires time.Time) {
	link := newGrant(mayAct, LinkLifetime)
	return loginPrefix + g.links.add(link), link.expires
}

type mayActKey struct{}

// MayAct reports whether the session of a request may make and approve plans.
func MayAct(r *http.Request) bool { return r.Context().Value(mayActKey{}) == true }

// Protect returns a handler that passes only the requests of a session to pages.
func (g *Guard) Protect(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setHeaders(w.Header())
		switch host := hostname(r.Host); {
		case !isLoopback(host) && !slices.Contains(g.hosts, host):
			g.refuse(w, r, foreignHost())
		case fromOtherOrigin(r):
			g.refuse(w, r, otherOrigin())
		case strings.HasPrefix(r.URL.Path, loginPrefix):
			g.login(w, r)
		default:
			g.serveSession(w, r, pages)
		}
	})
}

func setHeaders(h http.Header) {
	h.Set("Content-Security-Policy", pagePolicy)
	h.Set("Cache-Control", "no-store")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin") // with no-referrer, forms would send "Origin: null"
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
}

// fromOtherOrigin reports whether another page caused the request, other than by a link. Unlike
// http.CrossOriginProtection it also covers GET, because loading a page queries the cluster.
func fromOtherOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return false
	case "": // an older browser, or another client
		origin := r.Header.Get("Origin")
		if origin == "" {
			return r.Method != http.MethodGet && r.Method != http.MethodHead
		}
		_, host, _ := strings.Cut(origin, "://")
		return host != r.Host
	}
	followsLink := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
	return !followsLink
}

// login exchanges a link for a session. That takes a POST, so a chat's link preview does not use it up.
func (g *Guard) login(w http.ResponseWriter, r *http.Request) {
	secret, confirmed := strings.TrimPrefix(r.URL.Path, loginPrefix), r.Method == http.MethodPost
	link, valid := g.links.find(secret, false)
	if confirmed {
		r.Body = http.MaxBytesReader(w, r.Body, maxBodySize)
		link, valid = g.redeem(secret, r.PostFormValue("page"))
	}
	switch {
	case !valid:
		g.refuse(w, r, invalidLink())
	case !confirmed:
		g.show(w, r, welcome(link.mayAct))
	default:
		http.SetCookie(w, &http.Cookie{
			Name: cookieName, Value: g.sessions.add(newGrant(link.mayAct, SessionLifetime)),
			Path: g.base + "/", MaxAge: int(SessionLifetime.Seconds()), HttpOnly: true,
			SameSite: http.SameSiteLaxMode,                          // people with sessions send each other links to pages
			Secure:   r.TLS != nil || !isLoopback(hostname(r.Host)), // a proxy must use TLS too
		})
		http.Redirect(w, r, g.base+"/", http.StatusSeeOther)
	}
}

// redeem uses up a link. A double click sends the form twice, and the browser drops the first response, so the
// same page can briefly repeat its request. page is that page's secret.
func (g *Guard) redeem(secret, page string) (_ grant, valid bool) {
	g.redeeming.Lock()
	defer g.redeeming.Unlock()
	link, valid := g.links.find(secret, true)
	if !valid {
		return g.repeats.find(secret+"/"+page, false)
	}
	if len(page) >= len(secret) {
		g.repeats.put(secret+"/"+page, newGrant(link.mayAct, repeatLifetime))
	}
	return link, true
}

func (g *Guard) serveSession(w http.ResponseWriter, r *http.Request, pages http.Handler) {
	session, valid := g.session(r)
	if !valid {
		g.refuse(w, r, noSession())
		return
	}
	if !session.requests.Allow() {
		g.show(w, r, tooFrequent())
		return
	}
	r = r.WithContext(context.WithValue(r.Context(), mayActKey{}, session.mayAct))
	r.Body = http.MaxBytesReader(w, r.Body, maxBodySize)
	switch err := r.ParseForm(); { // FormValue would hide the error, and a page would act on part of a form
	case r.ContentLength > maxBodySize || errors.As(err, new(*http.MaxBytesError)):
		g.show(w, r, tooLarge())
	case err != nil:
		g.show(w, r, malformed())
	default:
		pages.ServeHTTP(w, r)
	}
}

func (g *Guard) session(r *http.Request) (_ grant, valid bool) {
	for _, c := range r.CookiesNamed(cookieName) { // a server on another port can add one of the same name
		if session, valid := g.sessions.find(c.Value, false); valid {
			return session, true
		}
	}
	return grant{}, false
}

func (g *Guard) refuse(w http.ResponseWriter, r *http.Request, why notice) {
	if !g.refusals.Allow() {
		why = tooFrequent()
	}
	w.Header().Set("Connection", "close")
	g.show(w, r, why)
}
