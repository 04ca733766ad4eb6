package startup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/node"
)

// command is a command other than etcd that runs whenever a member starts or stops. It comes from
// ExecStartPre= or a similar setting, an init container, or a shell script.
type command struct {
	words []string
	// onHost converts a path in the command to the path on the host.
	onHost func(string) (string, bool)
}

// unitCommands returns the commands that a unit runs before and after its main process
// (systemd.service(5)).
func unitCommands(lines [][2]string, spec *strings.Replacer, env []string) []command {
	bySetting := map[string][]command{}
	for _, l := range lines {
		if !slices.Contains([]string{"ExecStartPre", "ExecStop", "ExecStopPost"}, l[0]) {
			continue
		}
		if l[1] == "" { // an empty assignment resets the list
			delete(bySetting, l[0])
			continue
		}
		var words []string
		for _, w := range cmdline.Words(l[1]) {
			words = append(words, spec.Replace(w))
		}
		words[0] = strings.TrimLeft(words[0], "@-:+!|")
		bySetting[l[0]] = append(bySetting[l[0]], commandsOf(cmdline.Expand(words, env), env, samePath)...)
	}
	return slices.Concat(bySetting["ExecStartPre"], bySetting["ExecStop"], bySetting["ExecStopPost"])
}

// samePath is the path conversion for a command that runs directly on the host.
func samePath(path string) (string, bool) { return path, true }

// commandsOf returns the commands in a shell's inline script, or argv itself if it is not one.
func commandsOf(argv, env []string, onHost func(string) (string, bool)) []command {
	all := [][]string{argv}
	if at := cmdline.ScriptIndex(argv); at >= 0 {
		all = cmdline.UnconditionalCommands(argv[at], env)
	}
	var out []command
	for _, words := range all {
		out = append(out, command{words, onHost})
	}
	return out
}

// deletions returns the commands that delete or move the member's data at every start.
func (s Start) deletions(m cluster.Member) []string {
	var out []string
	for _, c := range s.sideCommands {
		if len(c.words) < 2 || !slices.Contains([]string{"rm", "mv", "shred"}, filepath.Base(c.words[0])) {
			continue
		}
		namesData := slices.ContainsFunc(c.words[1:], func(w string) bool {
			on, ok := c.onHost(strings.TrimSuffix(w, "/*"))
			return ok && filepath.IsAbs(on) && holdsData(on, m)
		})
		if namesData {
			out = append(out, strings.Join(c.words, " "))
		}
	}
	return out
}

// holdsData reports whether path is the member's data dir, an essential part of it, or one of its
// parent directories.
func holdsData(path string, m cluster.Member) bool {
	path, dir := node.Resolve(path), node.Resolve(m.DataDir)
	return strings.HasPrefix(dir+"/", strings.TrimSuffix(path, "/")+"/") ||
		slices.Contains([]string{filepath.Join(dir, "member"), filepath.Join(dir, "member", "snap"), node.Resolve(m.DB()), node.Resolve(m.WAL())}, path)
}
