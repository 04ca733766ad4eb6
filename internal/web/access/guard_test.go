package access

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

type guarded struct {
	*Guard
	t *testing.T
}

func newGuarded(t *testing.T) guarded {
	return guarded{NewGuard([]string{"console.test"}, func(*http.Request) i18n.Language { return i18n.English }), t}
}

// request returns a request with header lines such as "Origin: null".
func request(method, path, body string, headers ...string) *http.Request {
	r := httptest.NewRequest(method, "http://localhost:8000"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, line := range headers {
		if name, value, _ := strings.Cut(line, ": "); name == "Host" {
			r.Host = value
		} else {
			r.Header.Add(name, value)
		}
	}
	return r
}

const sameOrigin = "Sec-Fetch-Site: same-origin"

func (g guarded) want(status int, r *http.Request) *httptest.ResponseRecorder {
	g.t.Helper()
	w := httptest.NewRecorder()
	g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "may act: ", MayAct(r)) })).ServeHTTP(w, r)
	if w.Code != status {
		g.t.Fatalf("%s %s on %s with %v: status %d, want %d", r.Method, r.URL, r.Host, r.Header, w.Code, status)
	}
	response := fmt.Sprint(w.Header(), w.Body)
	if status != http.StatusSeeOther && strings.Contains(response, g.Base()) {
		g.t.Errorf("the response reveals the secret path: %s", response)
	}
	if status != http.StatusOK && strings.Contains(response, "may act") {
		g.t.Errorf("a refused request reached the pages: %s", response)
	}
	if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") {
		g.t.Errorf("the content security policy is %q, want a strict one", policy)
	}
	return w
}

// signIn returns the header line of a new session.
func (g guarded) signIn(mayAct bool) string {
	g.t.Helper()
	link, _ := g.NewLink(mayAct)
	return "Cookie: " + cookieName + "=" + g.want(303, request("POST", link, "", sameOrigin)).Result().Cookies()[0].Value
}

func TestLinkWorksOnce(t *testing.T) {
	g := newGuarded(t)
	for host, secure := range map[string]bool{"localhost:9000": false, "console.test": true} {
		link, _ := g.NewLink(false)
		for _, preview := range []string{"HEAD", "GET"} {
			if cookies := g.want(200, request(preview, link, "")).Result().Cookies(); len(cookies) > 0 {
				t.Errorf("%s set %v, want no cookie", preview, cookies)
			}
		}
		g.want(403, request("POST", link, "", "Sec-Fetch-Site: cross-site"))
		g.want(403, request("GET", g.Base()+"/", "", "Cookie: "+cookieName+"="+strings.TrimPrefix(link, loginPrefix)))
		c := g.want(303, request("POST", link, "", sameOrigin, "Host: "+host)).Result().Cookies()[0]
		if !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != g.Base()+"/" || c.Secure != secure {
			t.Errorf("on %s the cookie is %s, want HttpOnly, SameSite, the secret path and Secure=%v", host, c, secure)
		}
		g.want(403, request("POST", link, "", sameOrigin))
	}
}

func TestSessionHasTheRightsOfItsLink(t *testing.T) {
	g := newGuarded(t)
	for _, mayAct := range []bool{true, false} {
		got := g.want(200, request("GET", g.Base()+"/", "", "Cookie: "+cookieName+"=planted", g.signIn(mayAct))).Body.String()
		if want := fmt.Sprint("may act: ", mayAct); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, path := range []string{"/", g.Base(), g.Base() + "/assets/console.js", loginPrefix, loginPrefix + ".." + g.Base() + "/"} {
		g.want(403, request("GET", path, ""))
		g.want(403, request("GET", path, "", newGuarded(t).signIn(true)))
	}
}

func TestLinksAndSessionsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t)
		link, _ := g.NewLink(true)
		session := g.signIn(true)
		time.Sleep(LinkLifetime)
		g.want(403, request("POST", link, "", sameOrigin))
		g.want(200, request("GET", g.Base()+"/", "", session))
		time.Sleep(SessionLifetime - LinkLifetime)
		g.want(403, request("GET", g.Base()+"/", "", session))
	})
}

func TestHostAndOrigin(t *testing.T) {
	g := newGuarded(t)
	session := g.signIn(true)
	for _, c := range []struct {
		status          int
		method, headers string
	}{
		{200, "GET", "Host: 127.0.0.1:9999"},
		{200, "GET", "Host: [::1]:9999"},
		{200, "GET", "Host: Console.Test"},
		{403, "GET", "Host: "},
		{403, "GET", "Host: localhost.other.test"},
		{403, "GET", "Host: other.test; X-Forwarded-Host: localhost; " + sameOrigin},
		{200, "POST", sameOrigin},
		{200, "POST", "Origin: http://localhost:8000"},
		{403, "POST", "Origin: http://localhost:8001"},
		{403, "POST", "Origin: null"},
		{403, "POST", "Origin: "},
		{403, "POST", "Sec-Fetch-Site: same-site; Sec-Fetch-Dest: document"},
		{200, "GET", "Sec-Fetch-Site: cross-site; Sec-Fetch-Dest: document"},
		{403, "GET", "Sec-Fetch-Site: same-site; Sec-Fetch-Dest: iframe"},
		{403, "GET", "Sec-Fetch-Site: cross-site; Sec-Fetch-Dest: empty"},
	} {
		g.want(c.status, request(c.method, g.Base()+"/", "", append(strings.Split(c.headers, "; "), session)...))
	}
}

func TestBodyLimit(t *testing.T) {
	g := newGuarded(t)
	post := func(body string) *http.Request {
		return request("POST", g.Base()+"/", body, sameOrigin, g.signIn(true))
	}
	largest := strings.Repeat("a", maxBodySize)
	g.want(200, post(largest))
	g.want(413, post(largest+"a"))
	chunked := post(largest + "a")
	chunked.ContentLength = -1
	g.want(413, chunked)
	g.want(400, post("a=%zz"))
}

func TestRateLimitsAreSeparate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t)
		greedy := g.signIn(false)
		for range requestBurst {
			g.want(403, request("GET", "/", ""))
			g.want(200, request("GET", g.Base()+"/", "", greedy))
		}
		g.want(429, request("GET", "/", ""))
		g.want(429, request("GET", g.Base()+"/", "", greedy))
		tenTabs := g.signIn(false)
		for range 500 {
			g.want(200, request("GET", g.Base()+"/", "", tenTabs))
			time.Sleep(75 * time.Millisecond)
		}
	})
}

func TestOnlyTheSamePageCanRepeatItsSignIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuarded(t)
		link, _ := g.NewLink(true)
		form := func() string {
			_, rest, _ := strings.Cut(g.want(200, request("GET", link, "")).Body.String(), `name="page" value="`)
			page, _, _ := strings.Cut(rest, `"`)
			return "page=" + page
		}
		own, other := form(), form()
		g.want(303, request("POST", link, own, sameOrigin))
		g.want(303, request("POST", link, own, sameOrigin))
		g.want(403, request("POST", link, other, sameOrigin))
		g.want(403, request("POST", link, "", sameOrigin))
		g.want(403, request("GET", link, ""))
		time.Sleep(repeatLifetime)
		g.want(403, request("POST", link, own, sameOrigin))
	})
}
