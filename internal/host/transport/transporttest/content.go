package transporttest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// testPutContent uploads a stream: three times with content that does not match its declared size
// or digest, then correctly, then again, and finally over a different file.
func testPutContent(t *testing.T, f fixture) {
	c := f.dial(t)
	data, sum := writeRandomFile(t, f.dir+"/a", 3<<20+5)
	opened := 0
	content := func(b []byte) transport.Content {
		return transport.Content{Size: int64(len(data)), SHA256: sum, Open: func(context.Context) (io.ReadCloser, error) {
			opened++
			return io.NopCloser(bytes.NewReader(b)), nil
		}}
	}
	for name, b := range map[string][]byte{"short": data[:1<<20], "long": append(bytes.Clone(data), 1), "wrong": bytes.Repeat([]byte("x"), len(data))} {
		if err := c.PutContent(f.ctx, content(b), f.dir+"/got", nil); err == nil {
			t.Errorf("%s content was stored", name)
		}
		checkAbsent(t, f.dir+"/got")
	}
	gone := errors.New("the source is gone")
	broken := content(nil)
	broken.Open = func(context.Context) (io.ReadCloser, error) { return nil, gone }
	if err := c.PutContent(f.ctx, broken, f.dir+"/got", nil); err == nil || !strings.Contains(err.Error(), gone.Error()) {
		t.Errorf("got %v", err)
	}
	checkAbsent(t, f.dir+"/got")
	var last transport.Progress
	opened = 0
	for range 2 { // the second time, the file already exists
		err := c.PutContent(f.ctx, content(data), f.dir+"/got", func(p transport.Progress) { last = p })
		if err != nil || last.Done != int64(len(data)) {
			t.Errorf("got %v and progress %+v, want all %d bytes", err, last, len(data))
		}
		checkContent(t, f.dir+"/got", data)
	}
	if opened != 1 {
		t.Errorf("the source was opened %d times", opened)
	}
	other, _ := writeRandomFile(t, f.dir+"/other", 1000)
	if err := c.PutContent(f.ctx, content(data), f.dir+"/other", nil); !errors.Is(err, transport.ErrExists) {
		t.Errorf("over another file: %v", err)
	}
	checkContent(t, f.dir+"/other", other)
}

// testPutTrailingHash checks that the receiver caches the checksums of exactly the files that end in
// their own SHA-256.
func testPutTrailingHash(t *testing.T, f fixture) {
	c := f.dial(t)
	for _, n := range []int{0, 1, 1 << 20, 1<<20 - 10, 2<<20 + 7} { // the hash falls within a frame, at its start, or across two
		data, _ := writeRandomFile(t, f.dir+"/a", n)
		own := sha256.Sum256(data)
		right := append(data, own[:]...)
		wrong := bytes.Clone(right)
		wrong[len(wrong)-1] ^= 1
		for want, b := range map[bool][]byte{true: right, false: wrong} {
			sum := sha256.Sum256(b)
			content := transport.Content{Size: int64(len(b)), SHA256: hex.EncodeToString(sum[:]), Open: func(context.Context) (io.ReadCloser, error) {
				return io.NopCloser(bytes.NewReader(b)), nil
			}}
			path := fmt.Sprintf("%s/%d-%v", f.dir, n, want)
			if err := c.PutContent(f.ctx, content, path, nil); err != nil {
				t.Fatal(err)
			}
			crc := checksum.NewCRC()
			crc.Write(b)
			if got, ok := checksum.Load(path); ok != want || ok && got != (checksum.Sums{SHA256: content.SHA256, CRC: crc.Sum32()}) {
				t.Errorf("%d bytes and a trailer: cached %+v, %v; want a cache: %v", n, got, ok, want)
			}
		}
	}
	checkRelayOfCached(t, f, c, f.dir+"/1-true")
}

// checkRelayOfCached checks that a snapshot with cached checksums is copied only while it is undamaged.
func checkRelayOfCached(t *testing.T, f fixture, c *transport.Client, path string) {
	want, _ := checksum.Load(path)
	if got, _, err := transport.Relay(f.ctx, c, path, c, f.dir+"/intact", nil); err != nil || got != want.SHA256 {
		t.Errorf("intact snapshot: got %s, %v, want %s", got, err, want.SHA256)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.dir+"/resumed.part", b[:1], 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, err = transport.Relay(f.ctx, c, path, c, f.dir+"/resumed", nil)
	if got, ok := checksum.Load(f.dir + "/resumed"); err != nil || ok && got != want {
		t.Errorf("resumed transfer: cached %+v (%v), want %+v or nothing", got, err, want)
	}
	b[0] ^= 1
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second attempt resumes the first
		if _, _, err := transport.Relay(f.ctx, c, path, c, f.dir+"/damaged", nil); err == nil || !strings.Contains(err.Error(), "checksum mismatch") {
			t.Errorf("damaged snapshot: got %v, want a checksum mismatch", err)
		}
		checkAbsent(t, f.dir+"/damaged")
	}
}

// testPutContentSlow checks that a source that pauses does not trigger the idle timeout.
func testPutContentSlow(t *testing.T, f fixture) {
	const idle = 2 * time.Second
	c, err := transport.Dial(f.ctx, f.transport, transport.DialOptions{Version: Version, StateDir: f.dir + "/state", IdleTimeout: idle})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	data, sum := writeRandomFile(t, f.dir+"/a", 1<<20)
	content := transport.Content{Size: int64(len(data)), SHA256: sum, Open: func(context.Context) (io.ReadCloser, error) {
		late := func() io.Reader {
			time.Sleep(idle + idle/4)
			return bytes.NewReader(data[1<<19:])
		}
		return io.NopCloser(io.MultiReader(bytes.NewReader(data[:1<<19]), &lazyReader{open: late})), nil
	}}
	if err := c.PutContent(f.ctx, content, f.dir+"/got", nil); err != nil {
		t.Fatalf("PutContent from a slow source: %v", err)
	}
	checkContent(t, f.dir+"/got", data)
}

// lazyReader opens its reader on the first Read.
type lazyReader struct {
	open func() io.Reader
	r    io.Reader
}

func (l *lazyReader) Read(b []byte) (int, error) {
	if l.r == nil {
		l.r = l.open()
	}
	return l.r.Read(b)
}
