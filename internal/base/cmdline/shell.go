package cmdline

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	etcdName     = regexp.MustCompile(`^etcd([-_.]?(v?[0-9][0-9A-Za-z._-]*|server|events))?$`)
	numericValue = regexp.MustCompile(`^(|[0-9][0-9,-]*|0x[0-9a-fA-F]+)$`)
	bareVariable = regexp.MustCompile(`\$([A-Za-z_]\w*)`)
	loneVariable = regexp.MustCompile(`^\$(\w+|\{[^}]*\})$`)
)

// IsEtcd reports whether program is a name for the etcd server, such as etcd, etcd-3.5.21 or etcd3.6.
func IsEtcd(program string) bool {
	return etcdName.MatchString(filepath.Base(program))
}

// IsShell reports whether program is a shell.
func IsShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, strings.TrimLeft(filepath.Base(program), "@-:+!|"))
}

// etcdCommand returns the words of the command that starts etcd in a shell script, beginning with the
// program. It returns nil if there is none.
func etcdCommand(script string, env []string) []token {
	for _, command := range splitCommands(script) {
		c := command.words
		for i, w := range c {
			if i > 0 && takesUserName(c[i-1].text) {
				continue
			}
			if IsEtcd(expandBraces(addBraces(w.text), env)) && !IsAssignment(w.text) {
				return c[i:]
			}
			if !mayPrecedeProgram(w.text) && (i == 0 || !strings.HasPrefix(w.text, "-")) {
				break
			}
		}
	}
	return nil
}

// UnconditionalCommands returns the commands of a script up to its first conditional or loop.
func UnconditionalCommands(script string, env []string) [][]string {
	var out [][]string
	for _, c := range splitCommands(script) {
		if c.conditional {
			break
		}
		var words []string
		for _, w := range c.words {
			if len(words) > 0 || !mayPrecedeProgram(w.text) {
				words = append(words, expandBraces(addBraces(w.text), env))
			}
		}
		if len(words) > 0 {
			out = append(out, words)
		}
	}
	return out
}

// mayPrecedeProgram reports whether a word can come before a command's program: an assignment, or a
// launcher that starts the program given to it.
func mayPrecedeProgram(word string) bool {
	if IsAssignment(word) {
		return true
	}
	if numericValue.MatchString(word) {
		return true // the value of an option, as in "nice -n 5" or "taskset -c 0-3"
	}
	return slices.Contains([]string{"exec", "command", "env", "nice", "ionice", "nohup", "setsid", "chrt", "taskset", "numactl", "time", "sudo", "su-exec", "gosu"},
		filepath.Base(word))
}

// addBraces rewrites every $NAME as ${NAME}.
func addBraces(word string) string {
	return bareVariable.ReplaceAllString(word, "$${$1}")
}

// QuoteShell quotes a word so that a POSIX shell reads it literally.
func QuoteShell(word string) string {
	needsQuotes := func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_=/.:,@%+", r))
	}
	if word != "" && !strings.ContainsFunc(word, needsQuotes) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// QuotePath is QuoteShell for a path that is an operand, and must not be taken for an option.
func QuotePath(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return QuoteShell(path)
}

// InsideShell returns the etcd command line in a script that argv passes to a shell, with variables
// expanded from env. It returns nil if argv does not start etcd through a shell.
func InsideShell(argv, env []string) []string {
	scriptIndex := ScriptIndex(argv)
	if scriptIndex < 0 {
		return nil
	}
	var out []string
	for i, t := range etcdCommand(argv[scriptIndex], env) {
		switch w := t.text; {
		case w == "$@" || w == "$*": // the arguments after the script and its $0
			if len(argv) > scriptIndex+2 {
				out = append(out, argv[scriptIndex+2:]...)
			}
		case i == 0:
			out = append(out, expandBraces(addBraces(w), env))
		case loneVariable.MatchString(w): // a lone variable may hold several words
			out = append(out, strings.Fields(expandBraces(addBraces(w), env))...)
		default:
			out = append(out, expandBraces(addBraces(w), env))
		}
	}
	return out
}

// Flag parses a word as Go's flag package does: -f, --f, -f=v or --f=v. The name is empty if the word
// is not a flag.
func Flag(word string) (name, value string, hasValue bool) {
	if !strings.HasPrefix(word, "-") || word == "-" || word == "--" {
		return "", "", false
	}
	return strings.Cut(strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-"), "=")
}

// Flags parses a program's arguments into a map, accepting --f v, --f=v, -f v and -f=v. A flag
// without a value maps to "true". Other words, including "--", are skipped, because they may belong
// to a launcher.
func Flags(args []string) map[string]string {
	out := map[string]string{}
	for i := 0; i < len(args); i++ {
		name, value, hasValue := Flag(args[i])
		if name == "" {
			continue
		}
		if !hasValue {
			value = "true"
			if i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
				i++
				value = args[i]
			}
		}
		out[name] = value
	}
	return out
}

// ForceNewCluster is the flag that makes etcd form a single-member cluster at every start: it keeps
// its data and removes the other members (server/etcdserver/bootstrap.go).
const ForceNewCluster = "force-new-cluster"

// IsBootstrapFlag reports whether a flag determines which cluster a member without data joins, or is
// --force-new-cluster, which must never be applied again. These flags must be replaced together,
// because etcd accepts only one bootstrap method (embed.ErrConflictBootstrapFlags).
func IsBootstrapFlag(flag string) bool {
	return flag == "initial-cluster" || flag == "initial-cluster-state" || flag == ForceNewCluster || flag == "discovery" || strings.HasPrefix(flag, "discovery-")
}

// RemoveFlags returns argv without the flags that drop selects and their values, and reports whether it
// removed any. The first word is the program.
func RemoveFlags(argv []string, drop func(flag string) bool) (out []string, removed bool) {
	for i := 0; i < len(argv); i++ {
		name, _, inline := Flag(argv[i])
		if i == 0 || name == "" || !drop(name) {
			out = append(out, argv[i])
			continue
		}
		removed = true
		if !inline && i+1 < len(argv) && !strings.HasPrefix(argv[i+1], "-") {
			i++
		}
	}
	return out, removed
}

// EditShell changes the flags of the etcd command in a shell script, and nothing else. It removes the
// flags that drop selects, unless they are inside a variable, and appends extraFlags, which then override
// earlier flags. ok is false if the script does not start etcd.
func EditShell(script string, env []string, drop func(flag string) bool, extraFlags []string) (next string, ok bool) {
	words := etcdCommand(script, env)
	if words == nil {
		return script, false
	}
	end := words[len(words)-1].to
	var b strings.Builder
	b.WriteString(script[:words[0].to])
	copied := words[0].to
	for i := 1; i < len(words); i++ {
		name, _, inline := Flag(words[i].text)
		if name == "" || !drop(name) {
			continue
		}
		b.WriteString(strings.TrimRight(script[copied:words[i].from], " \t"))
		if !inline && i+1 < len(words) && !words[i+1].redirection && !strings.HasPrefix(words[i+1].text, "-") {
			i++
		}
		copied = words[i].to
	}
	b.WriteString(script[copied:end])
	for _, f := range extraFlags {
		b.WriteString(" " + QuoteShell(f))
	}
	b.WriteString(script[end:])
	return b.String(), true
}

// PodVariables replaces $(NAME) in a container's command, as the kubelet does
// (k8s.io/kubernetes/third_party/forked/golang/expansion).
func PodVariables(argv, env []string) []string {
	var pairs []string
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		pairs = append(pairs, "$("+name+")", value)
	}
	r := strings.NewReplacer(append([]string{"$$", "$"}, pairs...)...)
	var out []string
	for _, a := range argv {
		out = append(out, r.Replace(a))
	}
	return out
}
