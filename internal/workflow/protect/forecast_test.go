package protect

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

var disk = cluster.VaultTarget{Name: "disk", Dir: "/mnt/backup", Hosts: []string{"cp-1"}}

// withRoom returns the measurements of a disk with this much room, and of a tiny one.
func withRoom(gib int64) Forecast {
	return Forecast{DBBytes: 2 << 30, Tightest: "cp-2:/mnt/backup", Room: 1 << 30, Largest: gib << 30}
}

func TestSmallDiskDoesNotShortenABucket(t *testing.T) {
	const all = 252
	s := fresh(t)
	bucket := s.Config.Vault.Targets
	s.Config.Vault.Targets = append([]cluster.VaultTarget{disk}, bucket...)
	s.isNewVault, s.Forecast = true, withRoom(8)
	if apply(t, s, Request{}); s.Forecast.Backups != all || len(s.warnings) > 0 {
		t.Errorf("got %+v and warnings %v, want %d backups", s.Forecast, s.warnings, all)
	}

	s = fresh(t)
	bucket, s.Config.Vault.Targets = s.Config.Vault.Targets, []cluster.VaultTarget{disk}
	s.isNewVault, s.Forecast = true, withRoom(8)
	apply(t, s, Request{})
	s = again(t, s)
	s.addTargets(bucket, nil)
	s.Forecast = withRoom(8)
	if apply(t, s, Request{}); s.Forecast.Backups != all {
		t.Errorf("with a bucket that was added later: got %+v, want %d backups", s.Forecast, all)
	}
}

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
		s.Config.Vault.Targets = []cluster.VaultTarget{disk}
		s.isNewVault, s.Forecast = !c.existing, withRoom(c.roomGiB)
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
