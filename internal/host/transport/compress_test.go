package transport

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/s2"
)

// pacedLink accepts speed bytes per second.
type pacedLink struct {
	bytes.Buffer
	speed int
}

func (l *pacedLink) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(len(b)) * time.Second / time.Duration(l.speed))
	return l.Buffer.Write(b)
}

func TestCompressionFollowsLinkSpeed(t *testing.T) {
	data := bytes.Repeat([]byte("salvor"), chunkSize/2-1)
	for _, c := range []struct {
		speed     int
		allowFast bool
		want      string
	}{{4 * slowLink, true, "FFF"}, {slowLink / 4, true, "FDD"}, {4 * slowLink, false, "DDD"}} {
		synctest.Test(t, func(t *testing.T) {
			link := &pacedLink{speed: c.speed}
			w, err := newDataWriter(&frameWriter{w: link}, true)
			d, decoderErr := newDecompressor()
			if err := errors.Join(err, decoderErr); err != nil {
				t.Fatal(err)
			}
			w.allowFast = c.allowFast
			if _, err := w.Write(data); err != nil {
				t.Fatal(err)
			}
			var kinds, got []byte
			r := newFrameReader(link)
			for f, err := r.next(); err == nil; f, err = r.next() {
				plain, err := d.decompress(f)
				if err != nil {
					t.Fatal(err)
				}
				kinds, got = append(kinds, byte(f.kind)), append(got, plain...)
			}
			if string(kinds) != c.want || !bytes.Equal(got, data) {
				t.Errorf("%+v: got frames %s, same data = %v", c, kinds, bytes.Equal(got, data))
			}
		})
	}
}

func TestOversizedFastFrame(t *testing.T) {
	payload := append([]byte{0, 0, 0, 1}, s2.Encode(nil, make([]byte, chunkSize+1))...)
	if _, err := new(decompressor).decompress(frame{frameFast, payload}); !errors.Is(err, s2.ErrTooLarge) {
		t.Errorf("got %v, want it rejected before it is decoded", err)
	}
}
