package sshconfig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// write creates a file below dir, with DIR in its text replaced by dir.
func write(t testing.TB, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func resolve(t *testing.T, c Config, address string, jump ...string) Route {
	t.Helper()
	r, err := c.Resolve(address, jump, "default")
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func hops(r Route) string {
	var all []string
	for _, e := range append(r.Jump, r.Address) {
		all = append(all, strings.TrimSpace(e.User+"@"+e.HostPort()+" "+e.ProxyCommand))
	}
	return strings.Join(all, " ")
}

func TestInvalidNameIsNotLookedUp(t *testing.T) {
	home := t.TempDir()
	c := Config{Home: home, User: write(t, home, "config", "Host cp*\n User ops\n")}
	for name, want := range map[string]bool{"cp-1": true, "cp;1": false} {
		if got := c.Entry(name).Exists; got != want {
			t.Errorf("%s has an entry: %v, want %v", name, got, want)
		}
	}
}

func TestAgreesWithSSH(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skip("ssh is not installed")
	}
	t.Setenv("SITE", "berlin")
	dir := t.TempDir()
	write(t, dir, "conf.d/1", "Host included\n  HostName 192.0.2.1\nHost other\n  Port 1\n")
	write(t, dir, "conf.d/2", "Host included\n  HostName 192.0.2.2\n  Port 2")
	write(t, dir, "inner", "User inner\nHost nobody\n")
	file := write(t, dir, "config", `Include DIR/conf.d/* DIR/missing
Host cp-1	cp-2 # the control plane
	HostName %h.Example.ORG
	IdentityFile "/keys/with space"
	IdentitiesOnly yes
Host cp-? !cp-2
  user=ops
  PORT = 2222
  HostKeyAlias First
  IdentityFile /keys/second
  UserKnownHostsFile "/k/a b" "/k/%h-%p-%r-%n-%k-%u-%i-%L-%l-%%-${SITE}"
  GlobalKnownHostsFile /g/1 /g/2
Host 192.0.2.1?
  Port 19
Host nested
  Include DIR/inner
  Port 7
Match host *.example.org,unused originalhost cp-2
  User matched
Match host !cp-1.example.org,cp-*
  Port 8
Match all
  IdentityFile /keys/all
  UserKnownHostsFile /k/all
  GlobalKnownHostsFile /g/all
Host *
  User everyone
`)
	for _, name := range []string{"cp-1", "cp-2", "cp-3", "cp-10", "root@cp-1", "included", "other", "nested", "192.0.2.1", "192.0.2.10"} {
		out, err := exec.Command("ssh", "-G", "-F", file, name).Output()
		if err != nil {
			t.Fatalf("ssh -G %s: %v", name, err)
		}
		ssh := map[string]string{}
		for line := range strings.Lines(string(out)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			ssh[key] = strings.TrimSpace(ssh[key] + " " + value)
		}
		r := resolve(t, Config{Home: dir, User: file}, name)
		e := r.Address
		want := []string{ssh["user"], ssh["hostname"], ssh["port"], ssh["hostkeyalias"], ssh["identityfile"],
			fmt.Sprint(ssh["identitiesonly"] == "yes"), ssh["userknownhostsfile"] + " " + ssh["globalknownhostsfile"]}
		got := []string{e.User, e.Host, strconv.Itoa(e.Port), e.HostKeyAlias, strings.Join(e.Identities, " "),
			fmt.Sprint(e.IdentitiesOnly), strings.Join(e.KnownHosts, " ")}
		if d := cmp.Diff(want, got); d != "" || len(r.Ignored) > 0 {
			t.Errorf("%s (-ssh +salvor):\n%signored: %v", name, d, r.Ignored)
		}
	}
}

func TestRoutes(t *testing.T) {
	const cp = "Host cp\n HostName 192.0.2.1\n User ops\n Port 2222\n"
	const gateways = "Host a\n HostName a.example\n User ua\n ProxyJump uo@outer\nHost b\n User ub\n Port 2\n ProxyJump unused\n"
	for name, c := range map[string]struct {
		config, address string
		jump            []string
		want, ignored   string
	}{
		"no settings":            {"", "cp", nil, "default@cp:22", ""},
		"an alias":               {cp, "cp", nil, "ops@192.0.2.1:2222", ""},
		"the address wins":       {cp, "root@cp:22", nil, "root@192.0.2.1:22", ""},
		"a chain of aliases":     {cp + " ProxyJump a,ssh://x@b:3\n" + gateways, "cp", nil, "uo@outer:22 ua@a.example:22 x@b:3 ops@192.0.2.1:2222", ""},
		"jump wins":              {cp + " ProxyJump b\n" + gateways, "cp", []string{"a"}, "uo@outer:22 ua@a.example:22 ops@192.0.2.1:2222", ""},
		"tokens in ProxyJump":    {cp + " ProxyJump %r@gw-%n\n", "cp", nil, "ops@gw-cp:22 ops@192.0.2.1:2222", ""},
		"ProxyJump none":         {"Host cp\n ProxyJump none\nHost *\n ProxyJump a\n", "cp", nil, "default@cp:22", ""},
		"a loop":                 {"ProxyJump u@gw\n", "cp", nil, "u@gw:22 default@cp:22", "config:1: ProxyJump forms a loop at gw"},
		"an invalid ProxyJump":   {"ProxyJump a:b\n", "cp", nil, "default@cp:22", "config:1: invalid SSH address"},
		"an invalid port":        {"Port 70000\n", "cp", nil, "default@cp:22", "config:1: the port is not a number"},
		"an unknown token":       {"IdentityFile /%C\n", "cp", nil, "default@cp:22", "config:1: cannot expand %C"},
		"ProxyCommand":           {cp + " ProxyCommand nc %h %p\n ProxyJump a\n", "cp", nil, "ops@192.0.2.1:2222 nc 192.0.2.1 2222", ""},
		"ProxyCommand for IP":    {"HostName i-123\nPort 9\nProxyCommand aws\n", "192.0.2.1", nil, "default@i-123:9 aws", ""},
		"ProxyCommand and jump":  {cp + " ProxyCommand nc\n", "cp", []string{"u@gw"}, "u@gw:22 ops@192.0.2.1:2222", ""},
		"ProxyCommand none":      {"ProxyCommand none\nProxyJump a\n", "cp", nil, "default@cp:22", ""},
		"Match exec":             {"Match exec true\n ProxyJump none\n" + cp + " ProxyJump a\n", "cp", nil, "ops@192.0.2.1:2222", ""},
		"Match exec fails":       {"Match exec false\n ProxyJump none\nHost cp\n ProxyJump u@a\n", "cp", nil, "u@a:22 default@cp:22", ""},
		"Match user":             {"Match user ops\n Port 2\n", "ops@cp", nil, "ops@cp:2", ""},
		"Match that ssh rejects": {"Match nonsense x\n Port 2\n", "cp", nil, "default@cp:22", "config:1: only ssh can evaluate"},
		"Match for other hosts":  {"Match host git exec x\n User git\n" + cp, "cp", nil, "ops@192.0.2.1:2222", ""},
		"Match without effect":   {cp + "Match final all\n GSSAPIAuthentication yes\n User late\n", "cp", nil, "ops@192.0.2.1:2222", ""},
		"an Include loop":        {"Include DIR/config\n" + cp, "cp", nil, "ops@192.0.2.1:2222", "includes itself"},
		"nonsense":               {"=\n\"\nHost\nMatch\nUser\n\x00\xff\n" + cp, "cp", nil, "default@192.0.2.1:2222", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			r := resolve(t, Config{Home: dir, User: write(t, dir, "config", c.config)}, c.address, c.jump...)
			if got := hops(r); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			if got := fmt.Sprint(r.Ignored); !strings.Contains(got, c.ignored) || c.ignored == "" && len(r.Ignored) > 0 {
				t.Errorf("ignored %s, want %q", got, c.ignored)
			}
		})
	}
}

func TestUserFileComesBeforeSystemFile(t *testing.T) {
	home, etc := t.TempDir(), t.TempDir()
	write(t, home, ".ssh/more", "User mine\nIdentityFile ~/a\n")
	write(t, home, "other", "IdentityFile %d/b\n")
	write(t, etc, "ssh_config.d/x.conf", "User theirs\nPort 2\nIdentityFile /c\n")
	c := Config{Home: home, User: write(t, home, ".ssh/config", "Include more ~/other\n"), System: write(t, etc, "ssh_config", "Include ssh_config.d/*.conf\n")}
	want := Endpoint{User: "mine", Host: "cp", Port: 2, Identities: []string{home + "/a", home + "/b", "/c"},
		KnownHosts: []string{home + "/.ssh/known_hosts", "/etc/ssh/ssh_known_hosts"}}
	if d := cmp.Diff(want, resolve(t, c, "cp").Address); d != "" {
		t.Error(d)
	}
	if err := os.Chmod(c.User, 0o666); err != nil {
		t.Fatal(err)
	}
	if r := resolve(t, c, "cp"); hops(r) != "theirs@cp:2" || !strings.Contains(fmt.Sprint(r.Ignored), "other users can change") {
		t.Errorf("with a world-writable file: got %s, ignored %v; want only the system's settings", hops(r), r.Ignored)
	}
}

func TestDefault(t *testing.T) {
	t.Setenv("HOME", "/home/ops")
	for value, want := range map[string]Config{
		"":          {Home: "/home/ops", User: "/home/ops/.ssh/config", System: "/etc/ssh/ssh_config"},
		"none":      {Home: "/home/ops"},
		"/dev/null": {Home: "/home/ops"},
		"/own":      {Home: "/home/ops", User: "/own", Required: true},
	} {
		t.Setenv(Variable, value)
		if got := Default(); got != want {
			t.Errorf("%s=%s: got %+v, want %+v", Variable, value, got, want)
		}
	}
}

func TestNamedFileMustExist(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "config")
	if _, err := (Config{User: missing}).Resolve("cp", nil, ""); err != nil {
		t.Errorf("default file: got %v, want no error", err)
	}
	t.Setenv(Variable, missing)
	if _, err := Default().Resolve("cp", nil, ""); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("named file: got %v, want an error that names %s", err, missing)
	}
}

func FuzzResolve(f *testing.F) {
	f.Setenv("PATH", "") // ssh would run the commands in the file
	f.Add("Host cp\n HostName %h.x\n ProxyJump a,b\nMatch host a exec \"x\"\n Port=1\n IdentityFile \"~/%r ${X}")
	f.Add("Host=\nMatch host\nProxyJump %h%h\nUser")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(strings.ToLower(text), "include") {
			return // it could name any file
		}
		dir := t.TempDir()
		if e := resolve(t, Config{Home: dir, User: write(t, dir, "config", text)}, "u@cp:1").Address; e.User != "u" || e.Port != 1 || len(e.KnownHosts) == 0 {
			t.Errorf("got %+v, want the user and port of the address, and a known_hosts file", e)
		}
	})
}
