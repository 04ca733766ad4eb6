package cmdline

import (
	"fmt"
	"testing"
)

func TestEditShellKeepsTheRestOfTheScript(t *testing.T) {
	for script, want := range map[string]string{
		"# \xb2\xe2\netcd --x --dir=/é":       "# \xb2\xe2\netcd --dir=/é --new",
		"N=$$(hostname); etcd --a=$(A) --x":   "N=$$(hostname); etcd --a=$(A) --new",
		"cat <<E\netcd isn't up\nE\netcd --x": "cat <<E\netcd isn't up\nE\netcd --new",
		"etcd --a=`hostname | cut -c1` --x":   "etcd --a=`hostname | cut -c1` --new",
		"etcd --x > /log":                     "etcd > /log --new",
		"etcd --x\\\n --a":                    "etcd\\\n --a --new",
		"etcd --a\\\n && true":                "etcd --a --new\\\n && true",
		"etcd --a=$A\\\n && true":             "etcd --a=$A --new\\\n && true",
		"true\r\netcd --a\r\n":                "true\r\netcd --a --new\r\n",
		"etcd --a \\\n #--b \\\n --c":         "etcd --a --new \\\n #--b \\\n --c",
		"true # it's \\\netcd --x":            "true # it's \\\netcd --new",
		"etcd ' #' \" #\" ` #` \\\n --x":      "etcd ' #' \" #\" ` #` \\\n --new",
		"etcd --x\nif":                        "etcd --new\nif",
		"etcd --x 'unfinished":                "etcd --x 'unfinished",
	} {
		if got, _ := EditShell(script, nil, func(f string) bool { return f == "x" }, []string{"--new"}); got != want {
			t.Errorf("%q became %q, want %q", script, got, want)
		}
	}
}

func TestUnconditionalCommands(t *testing.T) {
	for script, want := range map[string]string{
		"A=1 a $D && exec b 'c' 2>&1": "[[a /d] [b c 2>&1]]",
		"a; [ -e f ] && b":            "[[a]]",
		"a; [[ -e f ]] && b":          "[[a]]",
		"a; if b; then c; fi; d":      "[[a]]",
		"export A=$(a); f() { b; }":   "[[export] [f()] [b]]",
	} {
		if got := fmt.Sprint(UnconditionalCommands(script, []string{"D=/d"})); got != want {
			t.Errorf("%q: got %s, want %s", script, got, want)
		}
	}
}

func TestEtcdIsFoundAfterSyntaxThatTheParserRejects(t *testing.T) {
	for _, before := range []string{"((a); b)", "N=$((a) | b)", "export A-B=1", "if ((a); b); then\n rm -rf /d\nfi"} {
		script := before + "\nexec etcd --data-dir=/d\n"
		if got := fmt.Sprint(InsideShell([]string{"sh", "-c", script}, nil)); got != "[etcd --data-dir=/d]" {
			t.Errorf("%q: got %s, want etcd with its flag", script, got)
		}
		if got := UnconditionalCommands(script, nil); len(got) > 0 {
			t.Errorf("%q: got the unconditional commands %v, want none", script, got)
		}
	}
}
