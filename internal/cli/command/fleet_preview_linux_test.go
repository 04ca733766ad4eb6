package command

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
	"github.com/salvor-project/salvor/test/fleets"
	"github.com/salvor-project/salvor/test/pty"
)

// The slow bucket responds only after the other cluster's row has appeared on the terminal.
func TestIntegrationTerminalShowsRowsWhileABucketHangs(t *testing.T) {
	t.Setenv("TERM", "xterm")
	f, shown := fleets.New(t), make(chan struct{})
	slow := f.Bucket("slow", "")
	f.Add(fleets.Healthy("prod", 0), f.Bucket("fast", ""))
	f.Add(fleets.Healthy("edge", 0), slow)
	slow.S3.Endpoint = "http://" + f.Server.Proxy(t, func(_ http.ResponseWriter, r *http.Request) bool {
		select {
		case <-shown:
		case <-r.Context().Done():
		}
		return false
	})
	f.Configure("edge", slow)

	program, person := pty.Open(t)
	go func() {
		for lines, waiting := bufio.NewScanner(person), true; lines.Scan(); {
			if waiting && strings.Contains(lines.Text(), "prod") {
				waiting = false
				close(shown)
			}
		}
	}()
	o, err := readFleet(t.Context(), &console.UI{Out: program, Lang: "en", Format: "text"}, fleet.NewReader(f.Dir, time.Minute))
	if err != nil || !o.Safe {
		t.Errorf("got %+v, %v, want both clusters safe", o, err)
	}
}
