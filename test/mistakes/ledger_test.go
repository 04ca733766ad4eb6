package mistakes

import "testing"

func TestLongerFork(t *testing.T) {
	other := writes{"a": 10, "b": 20, "c": 30}
	for name, tc := range map[string]struct {
		kept     writes
		revision int64
		want     bool
	}{
		"fork that ran longer":              {writes{"a": 10, "x": 15}, 31, true},
		"fork with an equal revision":       {writes{"a": 10, "x": 15}, 30, false},
		"old data with a higher revision":   {writes{"a": 10}, 1000, false},
		"empty data with a higher revision": {writes{}, 1000, false},
	} {
		if got := tc.kept.longerFork(tc.revision, other); got != tc.want {
			t.Errorf("%s: longerFork() = %t, want %t", name, got, tc.want)
		}
	}
}
