// Package nut runs a real upsd with NUT's dummy driver for tests.
package nut

import (
	"fmt"
	"os/exec"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
)

// UPS is a simulated UPS whose status the test controls.
type UPS struct {
	// Name is NAME@HOST:PORT.
	Name string
	t    testing.TB
	dir  string
}

// Start runs a UPS on mains power until the test ends. Its server listens on the given IPv4 address.
func Start(t testing.TB, ip string) UPS {
	t.Helper()
	integration.Installed(t, "/lib/nut/upsd")
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	port := ports.Free(t)
	u := UPS{fmt.Sprintf("ups@%s:%d", ip, port), t, t.TempDir()}
	u.write("ups.conf", "pollinterval = 1\n[ups]\ndriver = dummy-ups\nport = ups.seq\n")
	u.write("upsd.conf", fmt.Sprintln("MAXCONN 16\nLISTEN", ip, port))
	u.write("upsd.users", "")
	u.Set("OL", 3600)
	for _, line := range [][]string{{"dummy-ups", "-a", "ups"}, {"upsd"}} {
		cmd := exec.CommandContext(t.Context(), "/lib/nut/"+line[0], append(line[1:], "-F", "-u", me.Username)...)
		cmd.Env = []string{"NUT_CONFPATH=" + u.dir, "NUT_STATEPATH=" + u.dir, "NUT_ALTPIDPATH=" + u.dir}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
	}
	return u
}

// Set changes the UPS status and the remaining battery runtime, in seconds.
func (u UPS) Set(status string, runtime int) {
	u.write("ups.seq", fmt.Sprintf("battery.runtime: %d\nups.status: %s\n", runtime, status))
}

func (u UPS) write(name, text string) {
	if err := durable.WriteFile(filepath.Join(u.dir, name), []byte(text), 0o600); err != nil {
		u.t.Fatal(err)
	}
}
