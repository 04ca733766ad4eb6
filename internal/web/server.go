// Package web serves the console: the sections of package pages, behind the checks of package access.
package web

import (
	"bytes"
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/access"
	"github.com/salvor-project/salvor/internal/web/page"
)

// Options say what a console shows.
type Options struct {
	Version string
	// Lang is the initial language. If it is empty, the browser's is used.
	Lang i18n.Language
	// Either FleetDir is a directory of configurations, or Home is the ID of the only cluster.
	FleetDir, Home string
	// Cluster returns the cluster with the given ID, or an error that wraps fs.ErrNotExist.
	Cluster func(id string) (page.Cluster, error)
	// Errors receives the errors of the HTTP server.
	Errors io.Writer
}

// Server is a console.
type Server struct {
	options  Options
	listener *access.Listener
	guard    *access.Guard
}

// NewServer returns a console that will serve the connections of l.
func NewServer(l *access.Listener, o Options) *Server {
	return &Server{o, l, access.NewGuard(l.Hosts, func(r *http.Request) i18n.Language { return page.Language(r, o.Lang) })}
}

// NewLink returns a URL that starts one session.
func (s *Server) NewLink(mayAct bool) (link string, expires time.Time) {
	path, expires := s.guard.NewLink(mayAct)
	return s.listener.URL.String() + path, expires
}

// Serve serves the console until ctx ends, and then waits for the observations that it began.
func (s *Server) Serve(ctx context.Context) error {
	loader := page.NewLoader(ctx)
	defer loader.Close()
	o := s.options
	pages, err := page.Site{Base: s.guard.Base(), Version: o.Version, Sections: sections(loader, o), Loader: loader,
		Home: o.Home, Cluster: o.Cluster, MayAct: access.MayAct, Lang: o.Lang}.Handler()
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler:           s.guard.Protect(pages),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ErrorLog:          log.New(serverLog{o.Errors}, "", 0),
		MaxHeaderBytes:    32 << 10,
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      2 * time.Minute,
		IdleTimeout:       time.Minute,
	}
	defer server.Close()
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(s.listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = server.Shutdown(grace) // Close ends the connections that remain
	return nil
}

// serverLog drops failed TLS handshakes, with which anybody could fill the terminal.
type serverLog struct{ to io.Writer }

func (l serverLog) Write(line []byte) (int, error) {
	if bytes.HasPrefix(line, []byte("http: TLS handshake error")) {
		return len(line), nil
	}
	return l.to.Write(line)
}
