package cli

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// bytesProgress returns a callback that shows the bytes done and the time remaining on one line
// of standard error. It returns nil if that is not a terminal, or if the output is JSON.
func (a *app) bytesProgress(what i18n.Text) func(done, total int64) {
	f, ok := fileOf(a.err)
	if !ok || a.output == "json" || !supportsANSI(f) {
		return nil
	}
	began, shown := time.Now(), time.Time{}
	return func(done, total int64) {
		now := time.Now()
		if done < total && now.Sub(shown) < 200*time.Millisecond {
			return
		}
		shown = now
		line := a.sprintf("%s: %s of %s", what, i18n.Size(done), i18n.Size(total))
		if done > 0 && done < total {
			d := time.Duration(float64(now.Sub(began)) * float64(total-done) / float64(done))
			line = a.sprintf("%s, %s left", line, d.Round(time.Second))
		}
		fmt.Fprint(f, "\r\x1b[K"+line)
		if done >= total {
			fmt.Fprint(f, "\r\x1b[K")
		}
	}
}
