package pitr

import (
	"context"
	"testing"
)

func TestReadableEnd(t *testing.T) {
	segments := [][2]int{{10, 1}, {20, 2}, {30, 3}, {40, 4}, {50, 5}}
	for _, c := range []struct {
		name    string
		backups [][2]int
		// damaged is the last entry of the damaged segment on each target.
		damaged map[string]uint64
		late    bool
		want    uint64
	}{
		{"damaged everywhere", [][2]int{{5, 0}}, map[string]uint64{"a": 30, "b": 30}, false, 20},
		{"damaged in different places", [][2]int{{5, 0}}, map[string]uint64{"a": 30, "b": 40}, false, 50},
		{"a backup after the damage", [][2]int{{5, 0}, {35, 3}}, map[string]uint64{"a": 30, "b": 30}, false, 50},
		{"no time to verify", [][2]int{{5, 0}}, map[string]uint64{"a": 30, "b": 30}, true, 50},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := must(Open(t.Context(), shipped(t, c.backups, segments, segments), "prod"))
			remarked := false
			log.Remark = func(string, ...any) { remarked = true }
			for i, one := range log.segments {
				if one.Last == c.damaged[one.Target.Name()] {
					log.segments[i].Target = emptyObjects{one.Target, new(int)}
				}
			}
			verify, cancel := context.WithCancel(t.Context())
			defer cancel()
			if c.late {
				cancel()
			}
			end, err := log.ReadableEnd(t.Context(), verify)
			if err != nil || end.Index != c.want || remarked != (c.want < 50) {
				t.Errorf("the log ends at entry %d, %v, with a remark: %v; want %d", end.Index, err, remarked, c.want)
			}
		})
	}
}
