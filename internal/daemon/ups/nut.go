// Package ups reads a UPS through NUT, and decides when a cluster stops and starts. It gives
// the UPS no orders.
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

// Reading is what a UPS says.
type Reading struct {
	OnBattery bool
	// Low tells that the power ends any moment; so does a shutdown that NUT has forced.
	Low bool
	// Runtime is how long the battery lasts; negative where the UPS does not say.
	Runtime time.Duration
}

// Read asks upsd for NAME@HOST[:PORT] (RFC 9271).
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
			return "", cmp.Or(lines.Err(), i18n.Errorf("upsd answers %.80q", lines.Text()))
		}
		return value, nil
	}
	status, err := get("ups.status")
	has := func(word string) bool { return slices.Contains(strings.Fields(status), word) }
	if !has("OL") && !has("OB") && !has("FSD") {
		return r, cmp.Or(err, i18n.Errorf("its status is %.80q", status))
	}
	r = Reading{OnBattery: has("OB") && !has("CAL") || has("FSD"), Low: has("LB") || has("FSD"), Runtime: -1} // CAL is its own test
	seconds, _ := get("battery.runtime")
	if d, err := time.ParseDuration(seconds + "s"); err == nil {
		r.Runtime = d
	}
	return r, nil
}
