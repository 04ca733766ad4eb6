package cmdline

import "strings"

// Launched finds etcd in a command line behind programs that only start the one they are
// given, as in `ionice -c2 env A=b etcd`; 0 where nothing stands before it, or there is none.
func Launched(argv []string) int {
	for i, w := range argv {
		if IsEtcd(w) && !Assigns(w) && (i == 0 || argv[i-1] != "-u") { // not the user of sudo
			return i
		}
		if !before(w) && (i == 0 || !strings.HasPrefix(w, "-") && argv[i-1] != "-u") {
			break
		}
	}
	return 0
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
