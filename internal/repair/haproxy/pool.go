// Package haproxy reads and rewrites the server lines of one backend in an HAProxy configuration.
// It preserves the rest of the text.
package haproxy

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Server is a server that a backend should have.
type Server struct{ Name, Address string }

// find splits text into lines, and returns the indexes of a backend's server lines.
func find(text, backend string) (lines []string, at []int, err error) {
	sections := strings.Fields("global defaults frontend backend listen peers ring resolvers log-forward")
	lines, in := strings.Split(text, "\n"), false
	for i, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		switch w := append(strings.Fields(line), "", "", ""); {
		case slices.Contains(sections, w[0]):
			in = (w[0] == "backend" || w[0] == "listen") && w[1] == backend
		case in && (w[0] == "server-template" || strings.HasPrefix(w[0], ".")):
			return nil, nil, i18n.Errorf("line %d: a backend with %s must be edited manually", i+1, w[0])
		case in && w[0] == "server" && w[2] != "":
			at = append(at, i)
		}
	}
	if len(at) == 0 {
		return nil, nil, i18n.Errorf("backend %q does not exist or has no servers", backend)
	}
	return lines, at, nil
}

// Pool returns a backend's server lines.
func Pool(text, backend string) (pool []string, err error) {
	lines, at, err := find(text, backend)
	for _, i := range at {
		pool = append(pool, lines[i])
	}
	return pool, err
}

// For returns the server lines for want. Existing lines are kept, and re-enabled if SetEnabled
// disabled them. New servers get the options of the pool's first line.
func For(pool []string, want []Server) []string {
	out := slices.DeleteFunc(slices.Clone(pool), func(line string) bool {
		return !slices.ContainsFunc(want, func(s Server) bool { return s.Address == address(line) })
	})
	indent, first, _ := strings.Cut(pool[0], "server")
	first, _, _ = strings.Cut(first, "#")
	options := slices.DeleteFunc(strings.Fields(first)[2:], func(o string) bool { return o == "disabled" || o == "backup" })
	for _, s := range want {
		if out = SetEnabled(out, s.Address, true); !slices.ContainsFunc(pool, func(line string) bool { return address(line) == s.Address }) {
			out = append(out, strings.Join(append([]string{indent + "server", s.Name, s.Address}, options...), " "))
		}
	}
	return out
}

// mark is appended to the options of a server that SetEnabled has disabled.
const mark = " disabled # by salvor"

// SetEnabled returns the pool with the server at an address enabled or disabled. It never enables a
// server that Salvor did not disable.
func SetEnabled(pool []string, at string, on bool) []string {
	out := slices.Clone(pool)
	for i, line := range pool {
		options, _, _ := strings.Cut(line, "#")
		options = strings.TrimRight(options, " \t\r")
		switch {
		case address(line) != at:
		case on:
			out[i] = strings.Replace(line, mark, "", 1)
		case !slices.Contains(strings.Fields(options), "disabled"):
			out[i] = options + mark + line[len(options):]
		}
	}
	return out
}

// With returns text with the backend's server lines replaced by pool.
func With(text, backend string, pool []string) (string, error) {
	lines, at, err := find(text, backend)
	if err != nil {
		return "", err
	}
	for _, i := range slices.Backward(at) {
		lines = slices.Delete(lines, i, i+1)
	}
	return strings.Join(slices.Insert(lines, at[0], pool...), "\n"), nil
}

func address(line string) string { return append(strings.Fields(line), "", "", "")[2] }

// Addresses returns the server addresses in a pool.
func Addresses(pool []string) (all []string) {
	for _, line := range pool {
		all = append(all, address(line))
	}
	return all
}
