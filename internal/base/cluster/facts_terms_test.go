package cluster

import "testing"

func TestConfirms(t *testing.T) {
	terms := []TermStart{{Term: 2, From: 1, Sum: 20}}
	sampled := Log{Terms: terms, Samples: []RequestSample{{Index: 1024, Sum: 7}}, Commit: 1500, LastIndex: 1502}
	short := Log{Terms: terms, Commit: 50, LastIndex: 50}
	newTermAt := func(index uint64) []TermStart { return []TermStart{terms[0], {Term: 3, From: index, Sum: 30}} }
	for name, c := range map[string]struct {
		earlier, later Log
		want           bool
	}{
		"the same sample":                  {sampled, Log{Terms: terms, Samples: sampled.Samples, LastIndex: 1500}, true},
		"a committed entry is missing":     {sampled, Log{Terms: terms, Samples: sampled.Samples, LastIndex: 1499}, false},
		"another request":                  {sampled, Log{Terms: terms, Samples: []RequestSample{{Index: 1024, Sum: 8}}, LastIndex: 1500}, false},
		"the sample was purged":            {sampled, Log{Terms: []TermStart{{Term: 2, From: 2000}}, LastIndex: 3000}, false},
		"a new term over committed writes": {sampled, Log{Terms: newTermAt(1500), Samples: sampled.Samples, LastIndex: 1600}, false},
		"a new term after them":            {sampled, Log{Terms: newTermAt(1501), Samples: sampled.Samples, LastIndex: 1600}, true},
		"the term's first request":         {short, sampled, true},
		"the term was used again":          {short, Log{Terms: []TermStart{{Term: 2, From: 1, Sum: 21}}, LastIndex: 60}, false},
		"no checksum":                      {Log{Terms: []TermStart{{Term: 2, From: 1}}}, Log{Terms: []TermStart{{Term: 2, From: 1}}}, false},
	} {
		if got := c.later.Confirms(c.earlier); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
