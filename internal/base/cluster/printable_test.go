package cluster_test

import (
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Control characters must be escaped, and harmless text must be unchanged.
func TestPrintable(t *testing.T) {
	for in, want := range map[string]string{
		"/registry/pods/default/a": "/registry/pods/default/a",
		"etcd 恢复 naïve":            "etcd 恢复 naïve",
		"two\nlines\tof":           "two\nlines\tof",
		"\x1b[2J\x07a\r\x7f":       `\x1b[2J\aa\r\x7f`,
		"c1 \u009b2J":              `c1 \u009b2J`,
		"raw \x9b2J \xff":          `raw \x9b2J \xff`,
		"turned \u202egpj.exe":     `turned \u202egpj.exe`,
		"\ufffd itself":            "\ufffd itself",
	} {
		if got := cluster.Printable(in); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
	said := "a\u009b2J\x7f\u202e\n\u2028恢复"
	b, err := json.Marshal(said)
	if err != nil {
		t.Fatal(err)
	}
	b = cluster.PrintableJSON(b)
	var again string
	if err := json.Unmarshal(b, &again); err != nil || again != said || string(b) != `"a\u009b2J\u007f\u202e\n\u2028恢复"` {
		t.Errorf("got %s, which decodes to %q, %v; want escaped JSON with the same value", b, again, err)
	}
	if got := cluster.PrintableLine("a\nDAMAGE none\x1b"); got != `a\nDAMAGE none\x1b` {
		t.Errorf("PrintableLine = %q, want newline and escape character escaped", got)
	}
	if got := cluster.PrintableKey("a\x00b"); got != `"a\x00b"` || cluster.PrintableKey("a/b") != "a/b" {
		t.Errorf("PrintableKey = %q, want only an unprintable key quoted", got)
	}
}
