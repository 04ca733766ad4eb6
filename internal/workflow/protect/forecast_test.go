package protect

import (
	"testing"
	"time"
)

func TestRetentionFitsTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		roomGiB         int64
		existing, warns bool
		backups         int
	}{
		"a large disk":              {roomGiB: 500, backups: 252},
		"an ordinary disk":          {roomGiB: 60, backups: 54},
		"a small disk":              {roomGiB: 8, backups: 7},
		"too small":                 {roomGiB: 1, backups: 4, warns: true},
		"an existing configuration": {roomGiB: 60, existing: true, backups: 252, warns: true},
	} {
		s := fresh(t)
		s.isNewVault, s.Forecast = !c.existing, Forecast{DBBytes: 2 << 30, Tightest: "cp-1:/mnt/backup", Room: c.roomGiB << 30}
		apply(t, s, Request{})
		if got := s.Forecast; got.Backups != c.backups || (len(s.warnings) > 0) != c.warns {
			t.Errorf("%s: got %+v and warnings %v, want %+v", name, got, s.warnings, c)
		}
		next := again(t, s)
		if changed := apply(t, next, Request{}); len(changed) > 0 || next.Forecast.Backups != c.backups {
			t.Errorf("%s: the next run changed %v and keeps %d backups, want no change", name, changed, next.Forecast.Backups)
		}
	}
}

func TestLogEvery(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	writes := s.Forecast.Writes
	for _, every := range []time.Duration{10 * time.Second, 0} {
		s = again(t, s)
		apply(t, s, Request{LogEvery: &every})
		s = again(t, s)
		apply(t, s, Request{})
		if got := time.Duration(s.installed.Vault.Log.Every); got != every || s.Forecast.Writes > writes/2 {
			t.Errorf("the agents ship every %s with %d requests, want %s and far fewer than %d", got, s.Forecast.Writes, every, writes)
		}
	}
}
