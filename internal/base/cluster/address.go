package cluster

import (
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// SSHAddress is a parsed SSH address from the configuration.
type SSHAddress struct {
	// User is empty if the address has none.
	User, Host string
	// Port is zero if the address has none.
	Port int
}

// ParseSSHAddress parses [user@]host[:port]. An IPv6 address with a port must be in brackets.
func ParseSSHAddress(s string) (SSHAddress, error) {
	a := SSHAddress{Host: s}
	fail := func(why error) (SSHAddress, error) {
		return SSHAddress{}, i18n.Errorf("invalid SSH address %q: %w; use a form such as root@10.0.0.11 or admin@cp-1.example:2222", s, why)
	}
	if strings.Contains(s, "://") {
		return fail(i18n.Errorf("it is a URL"))
	}
	if i := strings.LastIndexByte(s, '@'); i >= 0 {
		a.User, a.Host = s[:i], s[i+1:]
		if a.User == "" || strings.HasPrefix(a.User, "-") || hasUnsafeChars(a.User) {
			return fail(i18n.Errorf("invalid user name before the @"))
		}
	}
	host, port, err := splitPort(a.Host)
	if err != nil {
		return fail(err)
	}
	if host == "" || strings.HasPrefix(host, "-") || hasUnsafeChars(host) || strings.ContainsAny(host, "/@[]%*?!,") {
		return fail(i18n.Errorf("missing or invalid host"))
	}
	a.Host = host
	if port != "" {
		if a.Port, err = strconv.Atoi(port); err != nil || a.Port < 1 || a.Port > 65535 || port[0] == '+' {
			return fail(i18n.Errorf("the port is not a number from 1 to 65535"))
		}
	}
	return a, nil
}

// splitPort splits host:port or [host]:port. The port is optional.
func splitPort(s string) (host, port string, err error) {
	if rest, ok := strings.CutPrefix(s, "["); ok {
		host, rest, ok = strings.Cut(rest, "]")
		if !ok || (rest != "" && rest[0] != ':') || rest == ":" {
			return "", "", i18n.Errorf("unclosed bracket, or the bracket is not followed by a port")
		}
		return host, strings.TrimPrefix(rest, ":"), nil
	}
	if strings.Count(s, ":") != 1 {
		return s, "", nil // no port, or IPv6 without one
	}
	host, port, _ = strings.Cut(s, ":")
	if port == "" {
		return "", "", i18n.Errorf("missing port after the colon")
	}
	return host, port, nil
}

// hasUnsafeChars reports whether s contains whitespace, control characters or shell metacharacters,
// none of which occur in a user or host name.
func hasUnsafeChars(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == 0x7f || strings.ContainsRune("\"'`\\$;&|<>(){}#", r) })
}
