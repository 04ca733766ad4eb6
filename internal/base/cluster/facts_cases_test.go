package cluster_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestUnfinishedCase(t *testing.T) {
	type records = []cluster.CaseRecord
	at := func(minute int) time.Time { return time.Date(2026, 1, 2, 3, minute, 0, 0, time.UTC) }
	open := cluster.CaseRecord{Name: "a", Began: at(1), Entries: 5}
	later := cluster.CaseRecord{Name: "b", Began: at(2), Entries: 9, Finished: true}
	followUp := func(of, kind string, minute int, finished bool) cluster.CaseRecord {
		return cluster.CaseRecord{Name: of + "-" + kind + "-1", Undoes: of, Began: at(minute), Finished: finished}
	}
	for name, c := range map[string]struct {
		records          records
		want, superseder string
	}{
		"alone":                        {records{open}, "a", ""},
		"never began":                  {records{{Name: "a"}}, "", ""},
		"finished on another host":     {records{open, {Name: "a", Began: at(3), Entries: 8, Finished: true}}, "", ""},
		"a later recovery":             {records{later, open}, "", "b"},
		"a later one is unfinished":    {records{open, {Name: "b", Began: at(2)}}, "b", "b"},
		"a later repair":               {records{open, {Name: "b", Began: at(2), Finished: true, Repair: true}}, "a", ""},
		"an earlier recovery":          {records{open, {Name: "b", Began: at(0), Finished: true}}, "a", ""},
		"the later one's clock is off": {records{open, {Name: "0", Began: cluster.BeganAt(at(0), open.Began), Finished: true}}, "", "0"},
		"the later one is rolled back": {records{open, later, followUp("b", "rollback", 3, true)}, "a", ""},
		"rolled back":                  {records{open, followUp("a", "rollback", 2, true)}, "", ""},
		"its rollback is unfinished":   {records{open, followUp("a", "rollback", 2, false)}, "a-rollback-1", ""},
		"resumed after its rollback":   {records{{Name: "a", Began: at(3), Finished: true}, followUp("a", "rollback", 2, false)}, "", ""},
		"cleaned up":                   {records{open, followUp("a", "cleanup", 2, true)}, "", ""},
		"another case is cleaned up":   {records{open, followUp("0", "cleanup", 2, true)}, "a", ""},
	} {
		h := cluster.NewCaseHistory(c.records)
		if got, _ := h.Unfinished(); got.Name != c.want {
			t.Errorf("%s: the unfinished case is %q, want %q", name, got.Name, c.want)
		}
		if got := h.SupersededBy(open); got != c.superseder {
			t.Errorf("%s: superseded by %q, want %q", name, got, c.superseder)
		}
	}
}
