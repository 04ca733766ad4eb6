package client

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/ports"
)

func mustOpen(t *testing.T, path, url string) *Client {
	t.Helper()
	c, err := Open(path, url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestOnlyA429WithoutAStatusMeansOverload(t *testing.T) {
	for reason, want := range map[string]cluster.Reason{"": cluster.ReasonTooMany, "TooManyRequests": ""} {
		if got := cluster.ReasonOf(&StatusError{Code: http.StatusTooManyRequests, Reason: reason}); got != want {
			t.Errorf("429 with the reason %q: got %q, want %q", reason, got, want)
		}
	}
}

func TestFailuresAreClassifiedAndNotRetried(t *testing.T) {
	var asked atomic.Int32
	path, closes := apiServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked.Add(1)
		panic(http.ErrAbortHandler)
	}))
	_, untrusted := apiServer(t, http.NotFoundHandler())
	for url, want := range map[string]cluster.Reason{closes: cluster.ReasonRejected, untrusted: cluster.ReasonRejected,
		fmt.Sprintf("https://127.0.0.1:%d", ports.Free(t)): cluster.ReasonRefused} {
		if _, err := mustOpen(t, path, url).SystemUID(t.Context()); cluster.ReasonOf(err) != want {
			t.Errorf("got %v with reason %q, want %q", err, cluster.ReasonOf(err), want)
		}
	}
	if asked.Load() != 1 {
		t.Errorf("the server that closes connections got %d requests, want 1", asked.Load())
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	path, url := apiServer(t, http.RedirectHandler("/elsewhere", http.StatusFound))
	if _, err := mustOpen(t, path, url).GetText(t.Context(), "/"); !HasStatus(err, http.StatusFound) {
		t.Errorf("got %v, want status 302", err)
	}
}

func TestExec(t *testing.T) {
	path, url := apiServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, err := (&websocket.Upgrader{Subprotocols: []string{"v4.channel.k8s.io"}}).Upgrade(w, r, nil)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		for _, frame := range []string{"\x01" + r.Header.Get("Authorization"), "\x02!", "\x03" + `{"status": "` + r.FormValue("command") + `"}`} {
			_ = conn.WriteMessage(websocket.BinaryMessage, []byte(frame))
		}
	}))
	c := mustOpen(t, path, url).WithToken("t")
	if out, err := c.Exec(t.Context(), "/pod", "c", []string{"Success"}); out != "Bearer t!" || err != nil {
		t.Errorf("got %q, %v; want the output of both streams", out, err)
	}
	if _, err := c.Exec(t.Context(), "/pod", "c", []string{"Failure"}); !errors.As(err, new(ExitError)) {
		t.Errorf("got %v, want an ExitError", err)
	}
}

func TestOversizedListIsFetchedInPages(t *testing.T) {
	path, url := apiServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch q := r.URL.Query(); {
		case !q.Has("limit"):
			fmt.Fprint(w, strings.Repeat(" ", maxResponse+1))
		case q.Get("continue") == "":
			fmt.Fprint(w, `{"metadata": {"continue": "next"}, "items": [{"n": 1}]}`)
		default:
			fmt.Fprint(w, `{"items": [{"n": 2}]}`)
		}
	}))
	if got, err := mustOpen(t, path, url).List(t.Context(), "/api/v1/pods"); fmt.Sprint(got) != "[map[n:1] map[n:2]]" {
		t.Errorf("got %v, %v; want both pages", got, err)
	}
}

func TestVersionedKubeletConfigIsNotMissing(t *testing.T) {
	for absent, want := range map[string]int{"kubelet-config$": 0, "kubelet-config": 1} {
		path, url := apiServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if regexp.MustCompile(absent).MatchString(r.URL.Path) {
				http.NotFound(w, r)
			}
		}))
		if got, err := mustOpen(t, path, url).MissingKubeadmObjects(t.Context()); err != nil || len(got) != want {
			t.Errorf("without %s: got %q, %v; want %d missing", absent, got, err, want)
		}
	}
}
