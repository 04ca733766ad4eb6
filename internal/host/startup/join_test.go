package startup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/wait"
)

// TestMain lets the test binary act as etcd when it is run under that name.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "etcd" {
		etcdmain.Main(os.Args)
	}
	os.Exit(m.Run())
}

// etcd returns the path of a real etcd executable in a temporary directory.
func etcd(t *testing.T) string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "bin", "etcd")
	if err := os.Mkdir(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(exe, path); err != nil {
		t.Fatal(err)
	}
	return path
}

// checkJoins runs a command, and checks that etcd accepts its flags and tries to join the cluster in the
// override. Nothing listens at those addresses.
func checkJoins(t *testing.T, what string, argv, env []string) {
	t.Helper()
	ctx := wait.Context(t)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env, cmd.Dir = append([]string{"PATH=/usr/bin:/bin"}, env...), t.TempDir()
	out, _ := cmd.CombinedOutput()
	if !strings.Contains(string(out), "could not retrieve cluster information from the given URLs") {
		if len(out) > 2000 {
			out = out[len(out)-2000:]
		}
		t.Errorf("%s: %q does not try to join:\n%s", what, argv, out)
	}
}

const joinList = "a=http://127.0.0.1:1,b=http://127.0.0.1:2"

// TestJoinOverridesEveryBootstrapMethod checks that a member without data joins the given cluster,
// however it was bootstrapped and however it is started. etcd accepts only one bootstrap method.
func TestJoinOverridesEveryBootstrapMethod(t *testing.T) {
	t.Parallel()
	bin, dir := etcd(t), filepath.Join(t.TempDir(), "a dir 50% $X")
	own := "--name=a --initial-advertise-peer-urls=http://127.0.0.1:1 --listen-peer-urls=http://127.0.0.1:0 --listen-client-urls=http://127.0.0.1:0 --advertise-client-urls=http://127.0.0.1:9 "
	data := "--data-dir=" + filepath.Join(dir, "data")
	conf := nodetest.Write(t, filepath.Join(dir, "etcd.yaml"), "name: a\ndata-dir: '"+filepath.Join(dir, "data")+"'\ndiscovery-srv: cluster.invalid\nforce-new-cluster: true\n"+
		"initial-advertise-peer-urls: http://127.0.0.1:1\nlisten-peer-urls: http://127.0.0.1:0\nlisten-client-urls: http://127.0.0.1:0\nadvertise-client-urls: http://127.0.0.1:9\n")
	sourced := nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.env"), "ETCD_INITIAL_CLUSTER=a=http://127.0.0.1:1\nETCD_INITIAL_CLUSTER_STATE=new\n")
	for _, c := range []struct {
		what, exec, env, file string
	}{
		{"flags", bin + " " + own + cmdline.Quote(data) + " --discovery-srv cluster.invalid --discovery-srv-name x", "", ""},
		{"environment", bin, "", "ETCD_DISCOVERY_SRV=cluster.invalid\nETCD_FORCE_NEW_CLUSTER=true\n"},
		{"a variable with flags", bin + " $ARGS " + cmdline.Quote(data), "", "ARGS=" + own + "--discovery-endpoints=http://127.0.0.1:3 --discovery-token=t\n"},
		{"a shell", `/bin/sh -c "exec ` + bin + ` $ARGS --data-dir=$DIR/data --initial-cluster-state new"`, "", "DIR=" + t.TempDir() + "\nARGS=" + own + "--discovery-srv=cluster.invalid --force-new-cluster\n"},
		{"a shell that gets its flags by the environment", "/bin/sh -ec 'exec " + bin + "'", "", "ETCD_DISCOVERY_SRV=cluster.invalid\n"},
		{"a file, behind a launcher", "/usr/bin/nice -n 5 " + bin + " --config-file=" + cmdline.Quote(conf), "", ""},
		{"a file, behind taskset", "/usr/bin/taskset -c 0-63 " + bin + " --config-file=" + cmdline.Quote(conf), "", ""},
		{"a variable that env takes away", "/usr/bin/env -u ETCD_FORCE_NEW_CLUSTER " + bin, "", ""},
		{"variables, by env", "/usr/bin/env ETCD_INITIAL_CLUSTER=a=http://127.0.0.1:1 ETCD_INITIAL_CLUSTER_STATE=new " + bin, "", ""},
		{"variables, by a shell", "/bin/sh -c 'export ETCD_INITIAL_CLUSTER=a=http://127.0.0.1:1; ETCD_INITIAL_CLUSTER_STATE=new exec " + bin + "'", "", ""},
		{"a shell behind env", "/usr/bin/env ETCD_INITIAL_CLUSTER_STATE=new bash -eo pipefail -c 'exec " + bin + "'", "", ""},
		{"variables, from a file that a shell reads", "/bin/sh -c 'set -a; . " + sourced + "; exec " + bin + "'", "", ""},
		{"a file", bin + " --config-file=" + cmdline.Quote(conf), "", ""},
		{"a file, named by the environment, for a shell", "/bin/sh -c 'exec " + bin + "'", "", "ETCD_CONFIG_FILE=" + cmdline.QuoteEnv(conf) + "\n"},
	} {
		root := t.TempDir()
		if !strings.Contains(c.exec+c.file, own) && !strings.Contains(c.exec+c.file, "etcd.yaml") {
			for f := range strings.FieldsSeq(own) {
				name, value, _ := cmdline.Flag(f)
				c.file += "ETCD_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_")) + "=" + value + "\n"
			}
			c.file += "ETCD_DATA_DIR=" + cmdline.QuoteEnv(filepath.Join(dir, "data")) + "\n"
		}
		env := nodetest.Write(t, filepath.Join(root, "etcd.env"), c.file)
		u := node.Unit{Name: "etcd.service", File: nodetest.Write(t, filepath.Join(root, "etcd.service"), "[Service]\nEnvironmentFile="+env+"\nExecStart=-"+c.exec+"\n")}
		g, err := OfUnit(u)
		if err != nil {
			t.Fatal(c.what, err)
		}
		joining, err := g.Join(joinList, filepath.Join(dir, "data"))
		if err != nil {
			t.Errorf("%s: %v", c.what, err)
			continue
		}
		// Read the unit again with its drop-in, as systemd would.
		if joining.File != "" {
			nodetest.Write(t, joining.File, string(joining.Config))
		}
		more, values := joining.DropIn(root)
		nodetest.Write(t, filepath.Join(root, node.OnceEnv), values)
		u.DropIns = []string{nodetest.Write(t, filepath.Join(root, node.OnceConf), more)}
		after, err := OfUnit(u)
		if err != nil {
			t.Fatal(c.what, err)
		}
		checkJoins(t, c.what, after.argv, after.env)
	}
	m := cluster.Member{Name: "a", DataDir: filepath.Join(dir, "data")}
	m.Run.Process = &cluster.Process{Command: append(strings.Fields(bin+" "+own), data), Env: []string{"ETCD_DISCOVERY=http://127.0.0.1:3", "ETCD_DISCOVERY_SRV=cluster.invalid"}}
	j, err := OfProcess(*m.Run.Process).Join(joinList, m.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	p := j.Process(*m.Run.Process)
	checkJoins(t, "a process", p.Command, p.Env)
}

// TestJoinManifestOverridesEveryBootstrapMethod does the same for static pods.
func TestJoinManifestOverridesEveryBootstrapMethod(t *testing.T) {
	t.Parallel()
	bin, dir := etcd(t), t.TempDir()
	own := []string{"--name=a", "--initial-advertise-peer-urls=http://127.0.0.1:1", "--listen-peer-urls=http://127.0.0.1:0", "--listen-client-urls=http://127.0.0.1:0",
		"--advertise-client-urls=http://127.0.0.1:9", "--data-dir=" + dir}
	for what, c := range map[string]string{
		"command and args": "command: [" + bin + ", --initial-cluster=a=http://127.0.0.1:1, --discovery-srv, cluster.invalid]\n    args: ['" + strings.Join(own, "', '") + "']",
		"variables": "command: [" + bin + ", '" + strings.Join(own, "', '") + "', '--discovery-srv=$(SRV)']\n    env:\n    - {name: SRV, value: cluster.invalid}\n" +
			"    - {name: ETCD_DISCOVERY_TOKEN, value: t}\n    - {name: ETCD_FORCE_NEW_CLUSTER, value: 'true'}",
		"a shell":           "command:\n    - /bin/sh\n    - -ec\n    - |\n      # first\n      exec " + bin + " " + strings.Join(own, " ") + " \\\n        --discovery-srv=cluster.invalid \\\n        --initial-cluster-state=new",
		"env":               "command: [/usr/bin/env, ETCD_INITIAL_CLUSTER_STATE=new, ETCD_FORCE_NEW_CLUSTER=true, " + bin + "]\n    args: ['" + strings.Join(own, "', '") + "']",
		"a shell with args": "command: [/bin/sh, -c, 'exec " + bin + " \"$@\"', --]\n    args: ['" + strings.Join(own, "', '") + "']",
	} {
		manifest := "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\nspec:\n  containers:\n  - name: etcd\n    " + c + "\n"
		next, same, err := JoinManifest([]byte(manifest), joinList)
		if same || err != nil {
			t.Errorf("%s: same %v, %v", what, same, err)
			continue
		}
		g, err := ofManifest(nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.yaml"), string(next)))
		if err != nil {
			t.Fatal(err)
		}
		checkJoins(t, what, g.argv, g.env)
		if again, same, err := JoinManifest(next, joinList); !same || err != nil {
			t.Errorf("%s: the second call changed the manifest again (%v):\n%s", what, err, again)
		}
	}
}

// TestJoinRejectsSettingsItCannotOverride checks for an error before the member is removed from its cluster.
func TestJoinRejectsSettingsItCannotOverride(t *testing.T) {
	wrapper := nodetest.Write(t, filepath.Join(t.TempDir(), "start"), "#!/bin/sh\nexport ETCD_INITIAL_CLUSTER_STATE=new\nexec etcd \"$@\"\n")
	for says, argv := range map[string][]string{
		") sets ETCD_INITIAL_CLUSTER_STATE": {wrapper, "--name=a"},
		"sets ETCD_CONFIG_FILE":             {"sh", "-c", "ETCD_CONFIG_FILE=/etc/etcd.yaml exec etcd"},
	} {
		if _, err := OfProcess(cluster.Process{Command: argv}).Join(joinList, "/d"); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", argv, err)
		}
	}
	pod := strings.Replace(nodetest.Etcd, "- etcd\n", "- sh\n    - -c\n    - ETCD_INITIAL_CLUSTER_STATE=new exec etcd\n", 1)
	if _, _, err := JoinManifest([]byte(pod), joinList); err == nil || !strings.Contains(err.Error(), "container's env") {
		t.Errorf("a pod: %v", err)
	}
}

// TestJoinWithUserNamedEtcd checks that a user named etcd is not mistaken for the executable, and that a
// variable that is not exported is ignored.
func TestJoinWithUserNamedEtcd(t *testing.T) {
	env := nodetest.Write(t, filepath.Join(t.TempDir(), "etcd.env"), "ETCD_INITIAL_CLUSTER=a=http://a\n")
	wrapper := nodetest.Write(t, filepath.Join(t.TempDir(), "start"), "#!/bin/sh\n. "+env+"\nexec etcd \"$@\"\n")
	for want, argv := range map[string][]string{
		"sudo -u etcd env -u ETCD_INITIAL_CLUSTER /usr/bin/etcd --initial-cluster=a=": {"sh", "-c", ". " + env + "; exec sudo -u etcd /usr/bin/etcd"},
		"gosu etcd env -u ETCD_INITIAL_CLUSTER etcd --initial-cluster=a=":             {"sh", "-c", ". " + env + "; exec gosu etcd etcd"},
		"ionice -c 2 etcd --name=a --initial-cluster a=":                              {"runuser", "-u", "etcd", "--", "ionice", "-c", "2", "etcd", "--name=a"},
		"start --name=a --initial-cluster a=":                                         {wrapper, "--name=a"},
	} {
		if j, err := OfProcess(cluster.Process{Command: argv}).Join(joinList, "/d"); err != nil || !strings.Contains(strings.Join(j.Argv, " "), want) {
			t.Errorf("%q: %q, %v", argv, j.Argv, err)
		}
	}
}
