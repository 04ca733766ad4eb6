package startup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/node"
)

// command is one that runs at every start or stop of a member beside etcd: from
// ExecStartPre= and the like, an init container, or a shell's script.
type command struct {
	words []string
	// host gives the host's path of one that the command names.
	host func(string) (string, bool)
}

// unitCommands are what a unit runs before its program and after it
// (systemd.service(5)).
func unitCommands(lines [][2]string, spec *strings.Replacer, env []string) []command {
	by := map[string][]command{}
	for _, l := range lines {
		if !slices.Contains([]string{"ExecStartPre", "ExecStop", "ExecStopPost"}, l[0]) {
			continue
		}
		if l[1] == "" {
			delete(by, l[0])
			continue
		}
		var words []string
		for _, w := range cmdline.Words(l[1]) {
			words = append(words, spec.Replace(w))
		}
		words[0] = strings.TrimLeft(words[0], "@-:+!|")
		by[l[0]] = append(by[l[0]], commandsOf(cmdline.Expand(words, env), env, own)...)
	}
	return slices.Concat(by["ExecStartPre"], by["ExecStop"], by["ExecStopPost"])
}

// own is the path of who sees the machine's own files.
func own(path string) (string, bool) { return path, true }

// commandsOf are the commands of a command line: those of a shell's script, or itself.
func commandsOf(argv, env []string, host func(string) (string, bool)) []command {
	all := [][]string{argv}
	if at := cmdline.Script(argv); at >= 0 {
		all = cmdline.Always(argv[at], env)
	}
	var out []command
	for _, words := range all {
		out = append(out, command{words, host})
	}
	return out
}

// deletions are the commands that take the member's data away at every start.
func (s Start) deletions(m cluster.Member) []string {
	var out []string
	for _, c := range s.beside {
		if len(c.words) < 2 || !slices.Contains([]string{"rm", "mv", "shred"}, filepath.Base(c.words[0])) {
			continue
		}
		if slices.ContainsFunc(c.words[1:], func(w string) bool {
			on, ok := c.host(strings.TrimSuffix(w, "/*"))
			return ok && filepath.IsAbs(on) && holdsData(on, m)
		}) {
			out = append(out, strings.Join(c.words, " "))
		}
	}
	return out
}

// holdsData tells whether a path is the member's data, a part without which it is
// none, or a folder around it.
func holdsData(path string, m cluster.Member) bool {
	path, dir := node.Resolve(path), node.Resolve(m.DataDir)
	return strings.HasPrefix(dir+"/", strings.TrimSuffix(path, "/")+"/") ||
		slices.Contains([]string{filepath.Join(dir, "member"), filepath.Join(dir, "member", "snap"), node.Resolve(m.DB()), node.Resolve(m.WAL())}, path)
}
