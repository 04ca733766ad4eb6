// Package haproxy reads and rewrites the servers of one backend in HAProxy's configuration,
// as text. All else stays as it is.
package haproxy

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Server is one that a backend should have.
type Server struct{ Name, Address string }

// find gives the lines of a text, and which of them are a backend's servers.
func find(text, backend string) (lines []string, at []int, err error) {
	sections := strings.Fields("global defaults frontend backend listen peers ring resolvers log-forward")
	lines, in := strings.Split(text, "\n"), false
	for i, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		switch w := append(strings.Fields(line), "", "", ""); {
		case slices.Contains(sections, w[0]):
			in = (w[0] == "backend" || w[0] == "listen") && w[1] == backend
		case in && (w[0] == "server-template" || strings.HasPrefix(w[0], ".")):
			return nil, nil, i18n.Errorf("line %d: a backend with %s has to be changed by hand", i+1, w[0])
		case in && w[0] == "server" && w[2] != "":
			at = append(at, i)
		}
	}
	if len(at) == 0 {
		return nil, nil, i18n.Errorf("there is no backend %q with a server", backend)
	}
	return lines, at, nil
}

// Pool gives a backend's server lines.
func Pool(text, backend string) (pool []string, err error) {
	lines, at, err := find(text, backend)
	for _, i := range at {
		pool = append(pool, lines[i])
	}
	return pool, err
}

// For gives the lines for some servers. Those that a pool has stay, enabled where Switched has
// disabled them; new ones get the options of its first.
func For(pool []string, want []Server) []string {
	out := slices.DeleteFunc(slices.Clone(pool), func(line string) bool {
		return !slices.ContainsFunc(want, func(s Server) bool { return s.Address == address(line) })
	})
	indent, first, _ := strings.Cut(pool[0], "server")
	first, _, _ = strings.Cut(first, "#")
	options := slices.DeleteFunc(strings.Fields(first)[2:], func(o string) bool { return o == "disabled" || o == "backup" })
	for _, s := range want {
		if out = Switched(out, s.Address, true); !slices.ContainsFunc(pool, func(line string) bool { return address(line) == s.Address }) {
			out = append(out, strings.Join(append([]string{indent + "server", s.Name, s.Address}, options...), " "))
		}
	}
	return out
}

// mark follows the options of a server that Switched has disabled.
const mark = " disabled # by salvor"

// Switched gives a pool in which the server with an address is disabled, or is so no more. One
// that somebody else has disabled stays so.
func Switched(pool []string, at string, on bool) []string {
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

// With gives a text with other server lines.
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

// Addresses gives those of a pool.
func Addresses(pool []string) (all []string) {
	for _, line := range pool {
		all = append(all, address(line))
	}
	return all
}
