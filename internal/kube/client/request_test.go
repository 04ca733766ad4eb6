package client

import (
	"errors"
	"fmt"
	"net/http"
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
