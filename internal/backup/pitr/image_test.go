package pitr

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
)

func TestBackupForPrintedTime(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		offsets []time.Duration
		want    string
	}{
		"the first backup":    {[]time.Duration{time.Hour, 800 * ms}, "800ms"},
		"three in one second": {[]time.Duration{800 * ms, 100 * ms, 500 * ms}, "100ms"},
		"an earlier backup":   {[]time.Duration{800 * ms, -5 * time.Second, -time.Hour}, "-5s"},
		"no backup's time":    {[]time.Duration{time.Second, -time.Hour}, ""},
	} {
		var log Log
		for _, offset := range c.offsets {
			var b backup.Candidate
			b.ID, b.Created, b.Here = offset.String(), minute(0).Add(offset), []string{"disk"}
			log.backups = append(log.backups, b)
		}
		if got, found := log.backupForPrintedTime(minute(0)); got.ID != c.want || found != (c.want != "") {
			t.Errorf("%s: got %q, %t; want %q", name, got.ID, found, c.want)
		}
	}
}

func TestBackupForPrintedTimeSkipsUnusableBackups(t *testing.T) {
	var good, failed, missing backup.Candidate
	good.ID, good.Created, good.Here = "good", minute(0).Add(time.Millisecond), []string{"disk"}
	failed.ID, failed.Created, failed.Here, failed.Failed = "failed", minute(0), []string{"disk"}, true
	missing.ID, missing.Created = "missing", minute(0)
	log := Log{backups: []backup.Candidate{failed, missing, good}}
	if got, _ := log.backupForPrintedTime(minute(0)); got.ID != good.ID {
		t.Errorf("got backup %q, want %q", got.ID, good.ID)
	}
}
