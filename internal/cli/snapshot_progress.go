package cli

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// bytesProgress shows bytes and the time left on a terminal, on one line that
// moves; elsewhere nothing.
func (a *app) bytesProgress(what string) func(done, total int64) {
	f, ok := fileOf(a.err)
	if !ok || a.output == "json" || !canDraw(f) {
		return nil
	}
	began, shown := time.Now(), time.Time{}
	return func(done, total int64) {
		now := time.Now()
		if done < total && now.Sub(shown) < 200*time.Millisecond {
			return
		}
		shown = now
		rest := ""
		if done > 0 && done < total {
			d := time.Duration(float64(now.Sub(began)) * float64(total-done) / float64(done))
			rest = ", " + d.Round(time.Second).String() + " left"
		}
		fmt.Fprintf(f, "\r\x1b[K%s: %s of %s%s", what, i18n.Size(done), i18n.Size(total), rest)
		if done >= total {
			fmt.Fprint(f, "\r\x1b[K")
		}
	}
}
