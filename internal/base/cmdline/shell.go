package cmdline

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// IsEtcd tells what the server's program is called: etcd, etcd-3.5.21, etcd3.6.
func IsEtcd(program string) bool {
	return regexp.MustCompile(`^etcd([-_.]?(v?[0-9][0-9A-Za-z._-]*|server|events))?$`).MatchString(filepath.Base(program))
}

// IsShell tells a shell's program.
func IsShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, strings.TrimLeft(filepath.Base(program), "@-:+!|"))
}

// token is one word of a script: where it stands, and what it is without its
// quotes.
type token struct {
	from, to int
	text     string
}

// etcdOf finds the words of a shell's script that start an etcd, from its
// program on; nil where none do.
func etcdOf(script string, env []string) []token {
	for _, c := range commands(script) {
		for i, w := range c {
			if i > 0 && takesName(c[i-1].text) {
				continue
			}
			if IsEtcd(braces(dollars(w.text), env)) && !Assigns(w.text) {
				return c[i:]
			}
			if !before(w.text) && (i == 0 || !strings.HasPrefix(w.text, "-")) {
				break
			}
		}
	}
	return nil
}

// Always gives the commands that a script runs whatever happens, up to the first that
// decides something.
func Always(script string, env []string) [][]string {
	var out [][]string
	for _, c := range commands(script) {
		var words []string
		for _, w := range c {
			if len(words) > 0 || !before(w.text) {
				words = append(words, braces(dollars(w.text), env))
			}
		}
		if first := c[0].text; slices.Contains([]string{"if", "[", "[[", "test", "case", "while", "until", "for"}, first) {
			return out
		}
		if len(words) > 0 {
			out = append(out, words)
		}
	}
	return out
}

// before tells what may stand before a command's program: an assignment, a word
// of the shell's grammar, or a program that starts the one it is given.
func before(word string) bool {
	if Assigns(word) {
		return true
	}
	if regexp.MustCompile(`^(|[0-9][0-9,-]*|0x[0-9a-fA-F]+)$`).MatchString(word) {
		return true // the value of an option, as in "nice -n 5" or "taskset -c 0-3"
	}
	return slices.Contains([]string{"exec", "command", "env", "nice", "ionice", "nohup", "setsid", "chrt", "taskset", "numactl", "time", "sudo", "su-exec", "gosu",
		"if", "then", "else", "do", "while", "until", "!", "{", "("}, filepath.Base(word))
}

// dollars writes every $NAME as ${NAME}.
func dollars(word string) string {
	return regexp.MustCompile(`\$([A-Za-z_]\w*)`).ReplaceAllString(word, "$${$1}")
}

// commands splits a script into its simple commands. Of the grammar it knows
// what ends a command and what quotes; redirections are words like others.
func commands(s string) [][]token {
	var all [][]token
	var now []token
	end := func() {
		if len(now) > 0 {
			all = append(all, now)
		}
		now = nil
	}
	for i := 0; i < len(s); {
		switch c := s[i]; {
		case c == '\\' && i+1 < len(s) && s[i+1] == '\n':
			i += 2
		case c == ' ' || c == '\t' || c == '\r':
			i++
		case c == '#':
			for i < len(s) && s[i] != '\n' {
				i++
			}
		case c == '\n' || c == ';' || c == '|' || c == '(' || c == ')' || c == '&' && (i+1 >= len(s) || s[i+1] != '>'):
			end()
			i++
		default:
			w := shellWord(s, i)
			now = append(now, w)
			i = w.to
		}
	}
	end()
	return all
}

// shellWord reads the word that begins at i.
func shellWord(s string, i int) token {
	w := token{from: i}
	var b strings.Builder
	quote, depth := byte(0), 0
	for ; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '\\' && quote != '\'' && i+1 < len(s):
			i++
			if quote == '"' && !strings.ContainsRune("\"\\`$\n", rune(s[i])) {
				b.WriteByte('\\')
			}
			if s[i] != '\n' {
				b.WriteByte(s[i])
			}
			continue
		case quote != 0 && c == quote:
			quote = 0
			continue
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
			continue
		case quote != '\'' && strings.HasPrefix(s[i:], "$("):
			depth++
		case depth > 0 && c == ')':
			depth--
		case quote == 0 && depth == 0 && ends(s, i):
			w.to, w.text = i, b.String()
			return w
		}
		b.WriteByte(c)
	}
	w.to, w.text = i, b.String()
	return w
}

// ends tells what ends an unquoted word: blanks and operators, but not the & of
// a redirection, as in 2>&1 and &>file.
func ends(s string, i int) bool {
	if s[i] == '&' {
		return !(i > 0 && s[i-1] == '>') && !(i+1 < len(s) && s[i+1] == '>')
	}
	return strings.IndexByte(" \t\r\n;|)", s[i]) >= 0
}

// QuoteShell writes one word for a POSIX shell so that it reads exactly it.
func QuoteShell(word string) string {
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_=/.:,@%+", r))
	}) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// InsideShell gives the words with which a shell's script starts an etcd, with
// variables replaced as far as env has them; nil where argv is no such command.
func InsideShell(argv, env []string) []string {
	at := Script(argv)
	if at < 0 {
		return nil
	}
	var out []string
	for i, t := range etcdOf(argv[at], env) {
		switch w := t.text; {
		case w == "$@" || w == "$*":
			if len(argv) > at+2 {
				out = append(out, argv[at+2:]...)
			}
		case i == 0:
			out = append(out, braces(dollars(w), env))
		case regexp.MustCompile(`^\$(\w+|\{[^}]*\})$`).MatchString(w):
			out = append(out, strings.Fields(braces(dollars(w), env))...)
		default:
			out = append(out, braces(dollars(w), env))
		}
	}
	return out
}

// Flag reads a word as Go's flag package does: -f, --f, -f=v, --f=v; name is
// empty for one that is no flag.
func Flag(word string) (name, value string, has bool) {
	if !strings.HasPrefix(word, "-") || word == "-" || word == "--" {
		return "", "", false
	}
	return strings.Cut(strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-"), "=")
}

// Flags reads the words after a program as Go's flag package does: --f v, --f=v, -f v,
// -f=v; one without a value is "true". Words between flags, and what stands before "--",
// belong to a program that starts another.
func Flags(args []string) map[string]string {
	out := map[string]string{}
	for i := 0; i < len(args); i++ {
		name, value, has := Flag(args[i])
		if name == "" {
			continue
		}
		if !has {
			if value = "true"; i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
				i++
				value = args[i]
			}
		}
		out[name] = value
	}
	return out
}

// ForceNewCluster is the flag that makes an etcd a cluster of its own at every start: it
// keeps its data and throws the other members out (server/etcdserver/bootstrap.go).
const ForceNewCluster = "force-new-cluster"

// Joins tells the flags of etcd that say which cluster a member without data joins, and
// the one that must never be read again. It takes one way to its first members and no
// second (embed.ErrConflictBootstrapFlags).
func Joins(flag string) bool {
	return flag == "initial-cluster" || flag == "initial-cluster-state" || flag == ForceNewCluster || flag == "discovery" || strings.HasPrefix(flag, "discovery-")
}

// Without drops flags from a command, each with the word that is its value, and
// tells whether there were any. The first word is the program.
func Without(argv []string, drop func(flag string) bool) (out []string, had bool) {
	for i := 0; i < len(argv); i++ {
		name, _, inline := Flag(argv[i])
		if i == 0 || name == "" || !drop(name) {
			out = append(out, argv[i])
			continue
		}
		had = true
		if !inline && i+1 < len(argv) && !strings.HasPrefix(argv[i+1], "-") {
			i++
		}
	}
	return out, had
}

// EditShell changes the flags with which a shell's script starts an etcd, and
// nothing else of it: what drop names goes, as far as it stands there and not in a
// variable, and more is added behind, where it wins over what stands before. ok is
// false where the script starts no etcd.
func EditShell(script string, env []string, drop func(flag string) bool, more []string) (next string, ok bool) {
	words := etcdOf(script, env)
	if words == nil {
		return script, false
	}
	end := words[len(words)-1].to
	var b strings.Builder
	b.WriteString(script[:words[0].to])
	last := words[0].to
	for i := 1; i < len(words); i++ {
		name, _, inline := Flag(words[i].text)
		if name == "" || !drop(name) {
			continue
		}
		b.WriteString(strings.TrimRight(script[last:words[i].from], " \t"))
		if !inline && i+1 < len(words) && !strings.HasPrefix(words[i+1].text, "-") {
			i++
		}
		last = words[i].to
	}
	b.WriteString(script[last:end])
	for _, f := range more {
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
