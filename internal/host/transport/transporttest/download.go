package transporttest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/wait"
)

type sourceParams struct {
	Bytes   int
	Fail    bool   // fail after writing the bytes
	Stopped string // a file to create when the source is canceled
}

func sources() transport.Sources {
	return transport.Sources{"bytes": func(ctx context.Context, raw json.RawMessage, w io.Writer) (any, error) {
		params, err := transport.Params[sourceParams](raw)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(pattern(params.Bytes)); err != nil {
			return nil, err
		}
		if params.Stopped != "" {
			<-ctx.Done()
			return nil, errors.Join(ctx.Err(), os.WriteFile(params.Stopped, nil, 0o600))
		}
		if params.Fail {
			return nil, &transport.Failure{Code: transport.CodeNoSpace, Err: errors.New("source failed")}
		}
		return map[string]int{"bytes": params.Bytes}, nil
	}}
}

func pattern(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i * i >> 7)
	}
	return b
}

func testDownload(t *testing.T, f fixture) {
	c := f.dial(t)
	for _, compress := range []bool{false, true} {
		p, err := c.Download(f.ctx, "bytes", sourceParams{Bytes: 3_500_000}, compress)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Result(nil); err == nil {
			t.Error("Result() succeeded before the end of the stream, want an error")
		}
		got, err := io.ReadAll(p)
		if err != nil || !bytes.Equal(got, pattern(3_500_000)) {
			t.Fatalf("compress %v: %d bytes, %v", compress, len(got), err)
		}
		var r map[string]int
		if err := p.Result(&r); err != nil || r["bytes"] != 3_500_000 {
			t.Errorf("result %v, %v", r, err)
		}
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
}

func testDownloadFails(t *testing.T, f fixture) {
	c := f.dial(t)
	p, err := c.Download(f.ctx, "bytes", sourceParams{Bytes: 100_000, Fail: true}, false)
	if err != nil {
		t.Fatal(err)
	}
	n, err := io.Copy(io.Discard, p)
	var remote *transport.RemoteError
	if n != 100_000 || !errors.As(err, &remote) || remote.Code != transport.CodeNoSpace {
		t.Errorf("%d bytes, %v; want the source's error", n, err)
	}
	_ = p.Close() // returns the source's error, which is checked above
	p, err = c.Download(f.ctx, "no-such-source", nil, false)
	if err == nil {
		_, err = io.ReadAll(p)
		_ = p.Close()
	}
	if !errors.As(err, &remote) || remote.Code != transport.CodeUnknownMethod {
		t.Errorf("got %v, want an unknown method", err)
	}
}

func testDownloadStops(t *testing.T, f fixture) {
	c := f.dial(t)
	stopped := filepath.Join(f.dir, "stopped")
	p, err := c.Download(f.ctx, "bytes", sourceParams{Bytes: 10, Stopped: stopped}, false)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(p, make([]byte, 10)); err != nil {
		t.Fatal(err)
	}
	_ = p.Close() // returns the error of the canceled source
	for last := range wait.Attempts() {
		if _, err := os.Stat(stopped); err == nil {
			return
		}
		if last {
			t.Fatal("the source is still running after the reader closed the stream")
		}
	}
}
