package cmdline

import (
	"path/filepath"
	"slices"
	"strings"
)

// EtcdIndex returns the index of etcd in a command line that starts it through launchers, as in
// `ionice -c2 env A=b etcd`. It returns 0 if etcd is the first word or is not found.
func EtcdIndex(argv []string) int { return max(0, indexAfterLaunchers(argv, IsEtcd)) }

// indexAfterLaunchers returns the index of the wanted program, skipping launchers and their options.
// It returns -1 if another program comes first.
func indexAfterLaunchers(argv []string, wanted func(string) bool) int {
	for i, w := range argv {
		switch {
		case mayPrecedeProgram(w), i > 0 && (strings.HasPrefix(w, "-") || takesUserName(argv[i-1])):
		case wanted(w):
			return i
		default:
			return -1
		}
	}
	return -1
}

// takesUserName reports whether the next word is a user or group name. That name is often "etcd", and
// must not be mistaken for the program.
func takesUserName(word string) bool {
	return slices.Contains([]string{"-u", "--user", "-g", "--group", "gosu", "su-exec"}, filepath.Base(word))
}

// ScriptIndex returns the index of the script in a command line that passes one to a shell, as in
// /bin/sh -c "exec etcd $ARGS". It returns -1 if there is none.
func ScriptIndex(argv []string) int {
	isSu := func(word string) bool { return filepath.Base(word) == "su" || filepath.Base(word) == "runuser" }
	if su := indexAfterLaunchers(argv, isSu); su >= 0 {
		// After "--" or "-u", the -c belongs to the program that is run.
		if i := slices.Index(argv[su:len(argv)-1], "-c"); i >= 0 && !slices.Contains(argv[su:su+i], "--") && !slices.Contains(argv[su:su+i], "-u") {
			return su + i + 1
		}
	}
	shell := indexAfterLaunchers(argv, IsShell)
	for i := shell + 1; shell >= 0 && i < len(argv)-1 && strings.HasPrefix(argv[i], "-"); i++ {
		if !strings.HasPrefix(argv[i], "--") && strings.HasSuffix(argv[i], "c") { // -c, or combined options such as -ec
			return i + 1
		}
		if strings.HasSuffix(argv[i], "o") { // -o pipefail
			i++
		}
	}
	return -1
}

// IsAssignment reports whether a word is a variable assignment.
func IsAssignment(word string) bool {
	name, _, ok := strings.Cut(word, "=")
	return ok && name != "" && !strings.ContainsAny(name, "/-.$\"'")
}

// Unset rewrites a shell script so that it starts etcd without the named environment variables,
// regardless of where they were set.
func Unset(script string, env, names []string) string {
	words := etcdCommand(script, env)
	if words == nil || len(names) == 0 {
		return script
	}
	return script[:words[0].from] + "env -u " + strings.Join(names, " -u ") + " " + script[words[0].from:]
}

// FlagOf returns the etcd flag that corresponds to an environment variable or an assignment to one.
// It returns "" unless the name starts with ETCD_.
func FlagOf(variable string) string {
	name, _, _ := strings.Cut(variable, "=")
	if flag, ok := strings.CutPrefix(name, "ETCD_"); ok {
		return strings.ToLower(strings.ReplaceAll(flag, "_", "-"))
	}
	return ""
}
