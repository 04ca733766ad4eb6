package stories

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func processFixtures() []Fixture {
	return []Fixture{
		{Code: rules.FilesDeleted, Break: func(w *World) {
			w.Damaged("m2", cluster.DamageDBMissing).Member("m2").Process.Value.DBDeleted = true
		}},
		{Code: rules.DBLocked, Break: func(w *World) {
			w.Dead("m2").Member("m2").Process.Value.LockedBy = []cluster.FileLock{{File: "/d/m2/member/snap/db", PID: 9, Program: "bbolt"}}
		}},
		{Code: rules.StartFailed, Break: func(w *World) { w.FailedToStart("m2", 0) }},
	}
}

// FailedToStart stops a member, whose start ended some time ago with an error that no rule knows.
func (w *World) FailedToStart(n string, ago time.Duration) *World {
	logs := w.Dead(n).Node(n).Logs
	for i := range logs {
		if logs[i].Member == n {
			logs[i].LastError = cluster.LogError{Line: "panic: something new", At: observedAt().Add(-ago), Fatal: true}
		}
	}
	return w
}
