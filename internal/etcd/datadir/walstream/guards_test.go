package walstream

import "testing"

func TestGuards(t *testing.T) {
	put := func(guard int64) Write { return Write{Key: []byte("b"), Guard: guard} }
	del := func(guard int64) Write { return Write{Key: []byte("b"), Guard: guard, Delete: true} }
	all := Write{Key: []byte("a"), End: []byte("c"), Guard: -1, Delete: true}
	for name, c := range map[string]struct {
		writes []Write
		want   string
	}{
		"a revision is replaced once":      {[]Write{put(5), put(5), del(5), del(6)}, "+--+"},
		"a key is created once":            {[]Write{put(0), put(0), del(5), put(0)}, "+-++"},
		"a deleted key has no revision":    {[]Write{del(-1), put(5), del(5), del(-1), put(-1)}, "+---+"},
		"the first deletion may have lost": {[]Write{del(4), put(5), put(6)}, "+++"},
		"a range deletes a known key":      {[]Write{put(5), all, put(6), put(0)}, "++-+"},
		"a range deletes an unwritten key": {[]Write{all, put(6), put(0), put(7)}, "+-++"},
	} {
		var g Guards
		got := ""
		for _, w := range c.writes {
			got += map[bool]string{true: "+", false: "-"}[g.Admit(w)]
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
