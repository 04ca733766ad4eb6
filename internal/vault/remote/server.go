package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"

	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/filetree"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Serve serves a directory on a session, until the client disconnects or ctx is done. Neither a key
// nor a symbolic link leads out of the directory.
func Serve(ctx context.Context, root string, session io.ReadWriter) error {
	files, err := dir.NewConfined(root, root)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(session, greeting); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn := asConn(session, cancel)
	defer conn.Close()
	server := &http.Server{Handler: handler{files}, ErrorLog: log.New(io.Discard, "", 0)}
	server.Protocols, server.HTTP2 = http2Settings()
	_ = server.Serve(&singleListener{conn: conn}) // it returns at the second Accept, and keeps serving conn
	<-ctx.Done()
	return nil
}

// singleListener accepts one existing connection.
type singleListener struct {
	conn     net.Conn
	accepted bool
}

func (l *singleListener) Accept() (net.Conn, error) {
	if l.accepted {
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.conn, nil
}

func (l *singleListener) Close() error   { return nil }
func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }

type handler struct{ files *filetree.Target }

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	result, err := h.run(r)
	if err != nil {
		w.WriteHeader(http.StatusConflict)
		result = faultOf(err)
	}
	data, isDownload := result.(io.ReadCloser)
	if !isDownload {
		_ = json.NewEncoder(w).Encode(result) // fails only if the client is gone
		return
	}
	defer data.Close()
	w.Header().Set("Trailer", errorTrailer)
	w.WriteHeader(http.StatusOK)
	if _, err := io.Copy(w, data); err != nil {
		w.Header().Set(errorTrailer, url.QueryEscape(err.Error()))
	}
}

func (h handler) run(r *http.Request) (any, error) {
	q, err := parseRequest(r.URL)
	if err != nil {
		return nil, err
	}
	switch ctx := r.Context(); q.op {
	case "put":
		return nil, h.files.Put(ctx, q.key, httputil.NewChunkedReader(r.Body), target.PutOptions{Offset: q.offset})
	case "get":
		return h.files.Get(ctx, q.key, q.offset, q.length)
	case "stat":
		return h.files.Stat(ctx, q.key)
	case "list":
		return h.files.List(ctx, q.key)
	case "space":
		return h.files.Space(ctx)
	case "delete":
		return nil, h.files.Delete(ctx, q.key)
	}
	return nil, errors.ErrUnsupported
}
