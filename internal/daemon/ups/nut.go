// Package ups reads a UPS through Network UPS Tools (NUT), and stops and starts the cluster as power
// fails and returns. It never sends commands to the UPS.
package ups

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Reading is the state that a UPS reports.
type Reading struct {
	OnBattery bool
	// Low is true if power is about to fail, or NUT has forced a shutdown.
	Low bool
	// Runtime is the remaining battery runtime. It is negative if the UPS does not report one.
	Runtime time.Duration
}

// Read queries upsd for the UPS NAME@HOST[:PORT] (RFC 9271).
func Read(ctx context.Context, ups string) (r Reading, err error) {
	name, address, _ := strings.Cut(ups, "@")
	if _, _, err := net.SplitHostPort(address); err != nil {
		address += ":3493"
	}
	c, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return r, err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(2 * time.Second)) // the connection is open
	lines := bufio.NewScanner(c)
	get := func(variable string) (value string, err error) {
		fmt.Fprintf(c, "GET VAR %s %s\n", name, variable)
		lines.Scan()
		if _, err := fmt.Sscanf(lines.Text(), "VAR "+name+" "+variable+" %q", &value); err != nil {
			return "", cmp.Or(lines.Err(), i18n.Errorf("unexpected response from upsd: %.80q", lines.Text()))
		}
		return value, nil
	}
	status, err := get("ups.status")
	has := func(word string) bool { return slices.Contains(strings.Fields(status), word) }
	if !has("OL") && !has("OB") && !has("FSD") {
		return r, cmp.Or(err, i18n.Errorf("unexpected UPS status %.80q", status))
	}
	r = Reading{OnBattery: has("OB") && !has("CAL") || has("FSD"), Low: has("LB") || has("FSD"), Runtime: -1} // CAL is a battery calibration
	seconds, _ := get("battery.runtime")
	if d, err := time.ParseDuration(seconds + "s"); err == nil {
		r.Runtime = d
	}
	return r, nil
}
