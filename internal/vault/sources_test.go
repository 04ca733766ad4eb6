package vault

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestSourceSelection(t *testing.T) {
	wrong := []error{ErrChunk}
	for name, x := range map[string]struct{ better, worse source }{
		"the faster":                             {source{speed: 2}, source{speed: 1}},
		"an untried copy":                        {source{}, source{speed: 100}},
		"not one whose first request is pending": {source{speed: 1}, source{activeRequests: 1}},
		"not one that has only failed":           {source{speed: 1}, source{errs: wrong}},
		"a fast disk with a bad sector":          {source{speed: 60, errs: wrong}, source{speed: 10}},
		"a slow link rather than a failing disk": {source{speed: 10}, source{speed: 60, errs: append(wrong, ErrChunk)}},
	} {
		for _, all := range [][]*source{{&x.better, &x.worse}, {&x.worse, &x.better}} {
			s := &sources{copies: all}
			first := s.pick(nil)
			second := s.pick(map[*source]bool{first: true})
			if first != &x.better || second != &x.worse || first.activeRequests != 1 {
				t.Errorf("%s: %+v comes before %+v", name, first, second)
			}
			s.record(first, 0, 0, nil)
			s.record(second, 0, 0, nil)
		}
	}
}

func TestSourceSpeedIsSmoothed(t *testing.T) {
	s, one := &sources{}, &source{}
	for _, x := range []struct {
		bytes int64
		err   error
		speed float64
	}{{200, nil, 100}, {400, nil, 130}, {0, nil, 130}, {900, errors.New("cut"), 130}} {
		if s.record(one, x.bytes, 2*time.Second, x.err); math.Abs(one.speed-x.speed) > 0.01 {
			t.Errorf("after %+v: got speed %v, want %v", x, one.speed, x.speed)
		}
	}
	if one.bytes != 600 || len(one.errs) != 1 {
		t.Errorf("got %+v, want 600 bytes and one error", one)
	}
}

func TestConfigDefaults(t *testing.T) {
	v, err := New(Config{Targets: []target.Target{namedTarget{}}})
	if err != nil {
		t.Fatal(err)
	}
	if c := v.cfg; c.Chunk != 4<<20 || c.SlowTargetTimeout != 30*time.Second || c.IdleTimeout != time.Minute || c.LockFor != 24*time.Hour {
		t.Errorf("got %+v", c)
	}
}

type namedTarget struct{ target.Target }

func (namedTarget) Name() string { return "disk" }
