package transport

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/creachadair/jrpc2"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Method handles one kind of call on this host. It must return soon after ctx is done. It may call
// progress any number of times, from one goroutine at a time.
type Method func(ctx context.Context, params json.RawMessage, progress func(Progress)) (any, error)

// Methods maps method names to their handlers.
type Methods map[string]Method

// ServeOptions configures a server.
type ServeOptions struct {
	// Version is this binary's version. The coordinator's must match.
	Version string
	// StateDir is the directory that holds the host's lock and cases.
	StateDir string
	// Log receives the stack traces of methods that panic. If it is nil, they are discarded.
	Log io.Writer
	// Peer restricts the built-in methods: the caller can take the lock, but cannot read or store
	// files.
	Peer bool
	// ReadOnly removes all built-in methods but the handshake, so the caller cannot take the lock either.
	ReadOnly bool
}

// appCode is the JSON-RPC code of every error that a method returns. The specific code is in the
// error's data.
const appCode jrpc2.Code = 1

// Serve handles a coordinator's calls over rw until the coordinator disconnects or ctx is done.
// It then cancels the running methods, waits for them to return, removes the fetched files that it
// holds, and releases the host's lock.
// It does not close rw, and a goroutine keeps reading from rw until a read fails.
func Serve(ctx context.Context, rw io.ReadWriter, methods Methods, opts ServeOptions) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &server{opts: opts, calls: map[int64]context.CancelFunc{}, canceledEarly: map[int64]bool{}}
	if opts.Log == nil {
		s.opts.Log = io.Discard
	}
	defer s.lock.release()
	s.fetched.stateDir = opts.StateDir
	defer s.fetched.release()
	var err error
	if s.methods, err = s.withBuiltin(methods); err != nil {
		return err
	}

	// Standard input cannot be closed. Reading it through a pipe lets ctx interrupt the read.
	in, feed := io.Pipe()
	defer in.Close()
	activity := newActivityReader(rw)
	s.watchSilence = func(limit time.Duration) { go activity.watch(ctx, limit, cancel) }
	go func() {
		_, err := io.Copy(feed, activity)
		_ = feed.CloseWithError(err) // nil is io.EOF
		cancel()                     // immediately, even if jrpc2 is blocked in a write
	}()
	stop := context.AfterFunc(ctx, func() { _ = feed.Close() })
	defer stop()

	rpc := jrpc2.NewServer(s, &jrpc2.ServerOptions{
		AllowPush:      true,
		DisableBuiltin: true,
		Concurrency:    1 << 20, // calls never wait for each other
		NewContext:     func() context.Context { return ctx },
	})
	status := rpc.Start(newLineChannel(in, rw)).WaitStatus()
	if status.Err != nil {
		return i18n.Errorf("serve the coordinator: %w", status.Err)
	}
	return nil
}

// server is the state of one connection.
type server struct {
	opts    ServeOptions
	methods Methods
	lock    hostLock
	fetched fetchedDirs
	// watchSilence ends the connection if the coordinator sends nothing for the given duration.
	watchSilence func(time.Duration)

	mu            sync.Mutex
	greeted       bool
	calls         map[int64]context.CancelFunc
	canceledEarly map[int64]bool // calls that were canceled before they started
}

func (s *server) withBuiltin(methods Methods) (Methods, error) {
	all := s.builtinMethods()
	for name, m := range methods {
		if _, taken := all[name]; taken || name == methodCancel || name == methodAlive || m == nil {
			return nil, i18n.Errorf("serve: method %q is nil or has the name of a built-in method", name)
		}
		all[name] = m
	}
	return all, nil
}

// Assign implements jrpc2.Assigner.
func (s *server) Assign(_ context.Context, name string) jrpc2.Handler {
	switch name {
	case methodCancel:
		return s.cancelCall
	case methodAlive:
		return func(context.Context, *jrpc2.Request) (any, error) { return nil, nil }
	}
	m, ok := s.methods[name]
	if !ok {
		return nil
	}
	return func(ctx context.Context, req *jrpc2.Request) (any, error) {
		result, err := s.run(ctx, name, m, req)
		if err != nil {
			f := faultOf(err)
			return nil, jrpc2.Errorf(appCode, "%s", f.Message).WithData(f)
		}
		return result, nil
	}
}

// run decodes the envelope of one call, runs the method and encodes its result.
func (s *server) run(ctx context.Context, name string, m Method, req *jrpc2.Request) (json.RawMessage, error) {
	var e envelope
	if err := req.UnmarshalParams(&e); err != nil {
		return nil, &Failure{Code: CodeBadRequest, Err: i18n.Errorf("decode parameters: %w", err)}
	}
	ctx, end, err := s.begin(ctx, name, e.Call)
	if err != nil {
		return nil, err
	}
	defer end()
	progress := &progressSender{call: e.Call, rpc: jrpc2.ServerFromContext(ctx)}
	value, err := s.callRecovering(ctx, m, e.Params, progress.add)
	progress.finish()
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(value)
	if err != nil {
		return nil, i18n.Errorf("encode result: %w", err)
	}
	if len(b) > maxMessage/2 {
		return nil, i18n.Errorf("encode result: %d {byte|bytes} is too large for one message", len(b))
	}
	return b, nil
}

// begin registers a call so that it can be canceled. The returned function unregisters it.
func (s *server) begin(ctx context.Context, name string, call int64) (context.Context, func(), error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.greeted && name != methodHello {
		return nil, nil, &Failure{Code: CodeVersion, Err: i18n.Errorf("the first call must be hello")}
	}
	ctx, cancel := context.WithCancel(ctx)
	s.calls[call] = cancel
	if s.canceledEarly[call] {
		delete(s.canceledEarly, call)
		cancel()
	}
	return ctx, func() {
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.calls, call)
	}, nil
}

// cancelCall handles the notification that the coordinator has canceled a call. The call still
// sends a response once it has stopped.
func (s *server) cancelCall(_ context.Context, req *jrpc2.Request) (any, error) {
	var e envelope
	if err := req.UnmarshalParams(&e); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if cancel, ok := s.calls[e.Call]; ok {
		cancel()
	} else {
		s.canceledEarly[e.Call] = true
	}
	return nil, nil
}

// callRecovering runs a method and converts a panic to an error, so that the other methods running
// on this host are not killed halfway through their work.
func (s *server) callRecovering(ctx context.Context, m Method, params json.RawMessage, progress func(Progress)) (v any, err error) {
	defer func() {
		if p := recover(); p != nil {
			fmt.Fprintf(s.opts.Log, "panic: %v\n%s", p, debug.Stack())
			err = &Failure{Code: CodePanic, Hint: i18n.Textf("this is a bug in Salvor; please report it"), Err: i18n.Errorf("panic: %v", p)}
		}
	}()
	return m(ctx, params, progress)
}
