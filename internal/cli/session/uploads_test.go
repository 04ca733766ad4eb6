package session

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestOnlySlowUploadsShowProgress(t *testing.T) {
	run := func(seconds int64) (lines []string) {
		var p uploadProgress
		abandoned, both := new(upload), []*upload{{}, {}}
		p.add(abandoned, 1, 100, time.Unix(-600, 0))
		p.add(abandoned, 1, 1, time.Unix(-599, 0))
		for s := range seconds + 1 {
			for _, u := range both {
				lines = append(lines, i18n.Strings(p.add(u, s, seconds, time.Unix(s, 0)))...)
			}
		}
		return lines
	}
	if lines := run(25); len(lines) > 0 {
		t.Errorf("25 seconds: got %q, want nothing", lines)
	}
	if lines := run(60); len(lines) != 5 || !strings.Contains(lines[0], "on a node") || !strings.Contains(lines[2], "2 hosts: 32%, about 42s left") {
		t.Errorf("a minute: got %q, want the advice and a line every 15 seconds", lines)
	}
}
