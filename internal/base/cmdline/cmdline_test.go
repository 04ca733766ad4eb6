package cmdline

import (
	"maps"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEnvironmentFiles(t *testing.T) {
	for text, want := range map[string][]string{
		"# c\n; c\n\nA=1\n export B = \"two words\" \nC='x=y'\nD=one\\\ntwo\nno line\nE=\n": {"A=1", "B=two words", "C=x=y", "D=onetwo", "E="},
		"A=it's \"so\"  \nB=\"a\"'b'\n":          {`A=it's "so"`, "B=ab"},
		"A=\"two\nlines\"\nB=5%\\ $x\n":          {"A=two\nlines", "B=5% $x"},
		"A='\\n' \nB=\"\\n\\\"\"\r\nC=\\\\x":     {`A=\n`, `B=\n"`, `C=\x`},
		"A=/srv/\xff\xfe d\nETCD_NAME=\"a b  \"": {"A=/srv/\xff\xfe d", "ETCD_NAME=a b  "},
	} {
		if d := cmp.Diff(want, EnvFile(text)); d != "" {
			t.Errorf("%q (-want +got):\n%s", text, d)
		}
	}
}

func TestWords(t *testing.T) {
	for text, want := range map[string][]string{
		`/bin/sh -c "exec etcd $ARGS" x`: {"/bin/sh", "-c", "exec etcd $ARGS", "x"},
		`a\x20b 'c\x41' "d\"e" f\\g ""`:  {"a b", "cA", `d"e`, `f\g`, ""},
		"--name=a'b c'd\t\"50%%\"":       {"--name=ab cd", "50%%"},
		`\u00e9 \101 \q`:                 {"é", "A", "q"},
	} {
		if d := cmp.Diff(want, Words(text)); d != "" {
			t.Errorf("%q (-want +got):\n%s", text, d)
		}
	}
}

// systemd must read a quoted word literally, even if it contains quotes, specifiers or variables.
func TestQuoteRoundTrip(t *testing.T) {
	for _, word := range []string{"", "a b", `it's "so"`, `\x20`, "50%", "%i%%", "$HOME", "${A}", "a$$b", "\xff\xfe", "two\nlines\x01", "é"} {
		spec := Specifiers("etcd@x.service", "host")
		s := ReadStart([][2]string{{"ExecStart", "/p " + Quote(word)}}, spec)
		if got := Expand(s.Argv, []string{"HOME=/root", "A=b"}); len(got) != 2 || got[1] != word {
			t.Errorf("%q came back as %q from %s", word, got, Quote(word))
		}
	}
}

func TestEtcdInsideShells(t *testing.T) {
	env := []string{"ARGS=--name a --data-dir=/d", "ETCD=/opt/etcd-3.5.9"}
	for _, c := range []struct {
		argv []string
		want string
	}{
		{[]string{"/bin/sh", "-c", "exec etcd $ARGS"}, "etcd --name a --data-dir=/d"},
		{[]string{"bash", "-ec", "mkdir -p /var/lib/etcd && exec $ETCD ${ARGS} >>/var/log/etcd 2>&1"}, "/opt/etcd-3.5.9 --name a --data-dir=/d >>/var/log/etcd 2>&1"},
		{[]string{"sh", "-c", "GOMAXPROCS=$(nproc --all) nice -n 5 /usr/bin/etcd --name=\"x\" | tee /log"}, "/usr/bin/etcd --name=x"},
		{[]string{"sh", "-e", "-c", "# etcd\nif true; then\n  exec etcd \\\n    --name=b\nfi"}, "etcd --name=b"},
		{[]string{"sh", "-c", `exec etcd "$@"`, "--", "--name", "c"}, "etcd --name c"},
		{[]string{"sh", "-c", "etcd --data-dir=${DIR:-/var/lib/etcd}"}, "etcd --data-dir=/var/lib/etcd"},
		{[]string{"sh", "-c", "tail -f /var/log/etcd"}, ""},
		{[]string{"sh", "/start-etcd"}, ""},
		{[]string{"etcd", "-c", "etcd"}, ""},
	} {
		if got := strings.Join(InsideShell(c.argv, env), " "); got != c.want {
			t.Errorf("%q: %q, want %q", c.argv, got, c.want)
		}
	}
}

// A launcher such as numactl, nice or tini may start etcd, with "--" ending its own flags.
func TestFlagsAfterLauncher(t *testing.T) {
	got := Flags([]string{"--interleave=all", "--", "/usr/bin/etcd", "--data-dir", "/x", "--force-new-cluster"})
	want := map[string]string{"interleave": "all", "data-dir": "/x", ForceNewCluster: "true"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A real shell must pass the flags that EditShell adds to etcd.
func TestEditShellWithRealShell(t *testing.T) {
	for _, script := range []string{
		"exec etcd $ARGS", "etcd $ARGS 2>&1 | cat", "etcd $ARGS; true", "if true; then etcd $ARGS # why\nfi", "(etcd $ARGS)", "etcd $ARGS &\nwait", "etcd \\\n $ARGS \\\n --x \\\n --z", "etcd --x 5 --z", "etcd -x=\"a b\"; true",
		"A=1 etcd \"$@\"",
	} {
		next, ok := EditShell(script, nil, func(f string) bool { return f == "x" }, []string{"--name=it's", "--list=a b"})
		if !ok {
			t.Errorf("%q: no etcd was found", script)
			continue
		}
		out, err := exec.Command("/bin/sh", "-c", "etcd() { printf '<%s>' \"$@\"; }\n"+strings.Replace(next, "exec ", "", 1), "x", "--y").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "<--name=it's><--list=a b>") || strings.Contains(string(out), "--x") {
			t.Errorf("%q became %q, which prints %s, %v", script, next, out, err)
		}
	}
}

func TestQuotePath(t *testing.T) {
	for path, want := range map[string]string{"a/b": "a/b", "-x": "./-x", "-a $(id)": "'./-a $(id)'"} {
		if got := QuotePath(path); got != want {
			t.Errorf("%q: got %s, want %s", path, got, want)
		}
	}
}
