package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

func (s *server) builtinMethods() Methods {
	if s.opts.ReadOnly {
		return Methods{methodHello: typed(s.hello)}
	}
	if s.opts.Peer { // discard a peer's case files: root could later resume a plan that it stored here
		drop := typed(func(context.Context, json.RawMessage) (any, error) { return struct{}{}, nil })
		return Methods{methodHello: typed(s.hello), methodLock: typed(s.takeLock), methodCasePut: drop, methodCaseAppend: drop, methodHold: drop, methodKeep: drop}
	}
	mirror := Mirror{Dir: CasesDir(s.opts.StateDir)}
	return Methods{
		methodHello: typed(s.hello),
		methodLock:  typed(s.takeLock),
		methodCasePut: typed(func(_ context.Context, p casePut) (any, error) {
			return nil, s.withRemedy(mirror.Put(p.Case, p.Name, p.Data))
		}),
		methodCaseAppend: typed(func(_ context.Context, p caseAppend) (any, error) {
			return nil, s.withRemedy(mirror.Append(p.Case, p.Name, p.Line, p.Seq))
		}),
		methodCaseList: typed(func(context.Context, struct{}) (any, error) {
			owner := lockOwner(s.opts.StateDir)
			all, err := mirror.List()
			for i := range all {
				if strings.HasPrefix(all[i].Case, owner.Case) {
					all[i].LockedSince = owner.Since
				}
			}
			return all, err
		}),
		methodCaseGet: typed(func(_ context.Context, p caseGet) (any, error) {
			data, err := mirror.Get(p.Case, p.Name)
			return casePut{Case: p.Case, Name: p.Name, Data: data}, err
		}),
		methodFileStat: typed(fileStat),
		methodHold:     typed(s.fetched.hold),
		methodKeep:     typed(s.fetched.keep),
	}
}

// The parameters of the built-in methods.
type (
	casePut struct {
		Case string `json:"case"`
		Name string `json:"name"`
		Data []byte `json:"data"`
	}
	caseAppend struct {
		Case string `json:"case"`
		Name string `json:"name"`
		Line []byte `json:"line"`
		Seq  int64  `json:"seq"`
	}
	caseGet struct {
		Case string `json:"case"`
		Name string `json:"name"`
	}
	statParams struct {
		Path string `json:"path"`
	}
)

// FileInfo describes a file on a host.
type FileInfo struct {
	Size int64 `json:"size"`
	// Mode holds the permission bits only.
	Mode     uint32    `json:"mode"`
	Dir      bool      `json:"dir"`
	Modified time.Time `json:"modified"`
}

// typed adapts a function that takes decoded parameters to a Method.
func typed[P any](f func(context.Context, P) (any, error)) Method {
	return func(ctx context.Context, raw json.RawMessage, _ func(Progress)) (any, error) {
		p, err := Params[P](raw)
		if err != nil {
			return nil, err
		}
		return f(ctx, p)
	}
}

// Params decodes a method's parameters. It rejects unknown fields: both sides run the same binary,
// so an unknown field is a bug.
func Params[P any](raw json.RawMessage) (P, error) {
	var p P
	if len(raw) == 0 || string(raw) == "null" {
		return p, nil
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		return p, &Failure{Code: CodeBadRequest, Err: i18n.Errorf("decode parameters: %w", err)}
	}
	return p, nil
}

// hello handles the handshake, and rejects a different protocol or version.
func (s *server) hello(_ context.Context, p helloParams) (any, error) {
	if err := checkSameVersion(p.Protocol, p.Version, s.opts.Version); err != nil {
		return nil, err
	}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, i18n.Errorf("read hostname: %w", err)
	}
	s.mu.Lock()
	if !s.greeted && p.Silence > 0 {
		s.watchSilence(p.Silence)
	}
	s.greeted = true
	s.mu.Unlock()
	return Hello{Protocol: Protocol, Version: s.opts.Version, Hostname: hostname, OS: runtime.GOOS + "/" + runtime.GOARCH, PID: os.Getpid()}, nil
}

// checkSameVersion returns an error unless the other side has the same protocol and version.
func checkSameVersion(protocol int, theirs, ours string) error {
	if protocol == Protocol && theirs == ours {
		return nil
	}
	return &Failure{
		Code: CodeVersion,
		Hint: i18n.Textf("use the same version of salvor on both sides, including the node binaries (salvor-linux-ARCH)"),
		Err:  i18n.Errorf("%w: the remote side has protocol %d, version %q; this side has protocol %d, version %q", ErrVersion, protocol, theirs, Protocol, ours),
	}
}

func (s *server) takeLock(_ context.Context, owner Owner) (any, error) {
	return nil, s.withRemedy(s.lock.acquire(s.opts.StateDir, owner))
}

// withRemedy says what to do if a write to the state directory failed because its disk is full or read-only.
func (s *server) withRemedy(err error) error {
	remedy := diskspace.Remedy(s.opts.StateDir, err)
	if remedy.IsZero() {
		return err
	}
	hint := i18n.Textf("%s; or, before a new case, set this host's stateDir in salvor.yaml to another disk", remedy)
	return &Failure{Code: codeOf(err), Hint: hint, Err: err}
}

// fileStat describes the file at a path. It follows symbolic links.
func fileStat(_ context.Context, p statParams) (any, error) {
	if !filepath.IsAbs(p.Path) {
		return nil, &Failure{Code: CodeBadRequest, Err: i18n.Errorf("stat %q: the path must be absolute", p.Path)}
	}
	st, err := os.Stat(p.Path)
	if err != nil {
		return nil, err // names the operation and the path
	}
	return FileInfo{Size: st.Size(), Mode: uint32(st.Mode().Perm()), Dir: st.IsDir(), Modified: st.ModTime()}, nil
}
