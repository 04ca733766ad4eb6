package ssh

import (
	"context"
)

// CanSudo logs in, and reports whether the user is not root but may use sudo without a password.
// It uploads nothing.
func (t *Transport) CanSudo(ctx context.Context) (bool, error) {
	c, err := t.opts.dial(ctx, &t.traffic)
	if err != nil {
		return false, err
	}
	defer c.close()
	const script = `if [ "$(id -u)" != 0 ] && sudo -n -- true 2>/dev/null; then echo yes; fi`
	out, err := c.output(ctx, t.opts, []string{"/bin/sh", "-c", script})
	return out == "yes", err
}
