package cmdline

import (
	"path/filepath"
	"slices"
	"strings"
)

// Launched finds etcd in a command line behind programs that only start the one they are
// given, as in `ionice -c2 env A=b etcd`; 0 where nothing stands before it, or there is none.
func Launched(argv []string) int { return max(0, behindLaunchers(argv, IsEtcd)) }

// behindLaunchers finds a program in a command line; -1 where another one comes first.
func behindLaunchers(argv []string, wanted func(string) bool) int {
	for i, w := range argv {
		switch {
		case before(w), i > 0 && (strings.HasPrefix(w, "-") || takesName(argv[i-1])):
		case wanted(w):
			return i
		default:
			return -1
		}
	}
	return -1
}

// takesName tells the words of launchers behind which a name stands, mostly a user's: etcd.
func takesName(word string) bool {
	return slices.Contains([]string{"-u", "--user", "-g", "--group", "gosu", "su-exec"}, filepath.Base(word))
}

// Script finds the script in a command line that hands one to a shell, as in
// /bin/sh -c "exec etcd $ARGS"; -1 where there is none.
func Script(argv []string) int {
	if su := behindLaunchers(argv, func(w string) bool { return filepath.Base(w) == "su" || filepath.Base(w) == "runuser" }); su >= 0 {
		if i := slices.Index(argv[su:len(argv)-1], "-c"); i >= 0 && !slices.Contains(argv[su:su+i], "--") && !slices.Contains(argv[su:su+i], "-u") {
			return su + i + 1
		}
	}
	shell := behindLaunchers(argv, IsShell)
	for i := shell + 1; shell >= 0 && i < len(argv)-1 && strings.HasPrefix(argv[i], "-"); i++ {
		if !strings.HasPrefix(argv[i], "--") && strings.HasSuffix(argv[i], "c") {
			return i + 1
		}
		if strings.HasSuffix(argv[i], "o") { // -o pipefail
			i++
		}
	}
	return -1
}

// Assigns tells a word that sets a variable.
func Assigns(word string) bool {
	name, _, ok := strings.Cut(word, "=")
	return ok && name != "" && !strings.ContainsAny(name, "/-.$\"'")
}

// Unset gives a shell's script in which etcd is started without some variables, wherever
// the script has got them from.
func Unset(script string, env, names []string) string {
	words := etcdOf(script, env)
	if words == nil || len(names) == 0 {
		return script
	}
	return script[:words[0].from] + "env -u " + strings.Join(names, " -u ") + " " + script[words[0].from:]
}

// FlagOf gives the flag of etcd that a variable, or an assignment to it, stands for; empty
// where it is none of etcd's.
func FlagOf(variable string) string {
	name, _, _ := strings.Cut(variable, "=")
	if flag, ok := strings.CutPrefix(name, "ETCD_"); ok {
		return strings.ToLower(strings.ReplaceAll(flag, "_", "-"))
	}
	return ""
}
