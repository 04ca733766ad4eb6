package startup

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Joining is a start at which a member is told which cluster it joins, whatever told it
// before. etcd reads that only while it has no data.
type Joining struct {
	// Argv is the command, and Prefix what stands before it in a unit. Changed tells that
	// Argv is not the member's own: etcd prefers flags to its environment.
	Argv    []string
	Prefix  string
	Changed bool
	// Env is set, and Unset is taken out of its environment: etcd refuses to start
	// with a variable beside the flag that says the same (pkg/flags, verifyEnv).
	Env, Unset []string
	// File is where etcd looks for its configuration at this start, and Config what has to
	// be written there; empty where it has no such file.
	File   string
	Config []byte
}

// Join composes a start with another initial cluster, which is etcd's list of name=peerURL;
// its state is "existing". What could keep etcd from taking it is an error.
func (s Start) Join(initialCluster, dataDir string) (j Joining, err error) {
	j.Argv, j.Prefix = s.argv, s.prefix
	for _, e := range s.env {
		if name, _, _ := strings.Cut(e, "="); joinsByVariable(e) && !slices.Contains(j.Unset, name) {
			j.Unset = append(j.Unset, name)
		}
	}
	j.Env = []string{"ETCD_INITIAL_CLUSTER=" + initialCluster, "ETCD_INITIAL_CLUSTER_STATE=existing"}
	flags := []string{"--initial-cluster", initialCluster, "--initial-cluster-state", "existing"}
	if config := s.configFile(); config != "" && (len(s.etcd) == 0 || cmdline.IsEtcd(s.etcd[0])) {
		j.File = filepath.Join(filepath.Dir(dataDir), "."+filepath.Base(dataDir)+".salvor-join.yaml")
		if j.Config, err = joinConfig(config, initialCluster); err != nil {
			return j, err
		}
		j.Env = []string{"ETCD_CONFIG_FILE=" + j.File}
		flags = []string{"--config-file", j.File}
	}
	_, had := cmdline.Without(s.etcd, cmdline.Joins)
	if j.Changed = had || len(s.etcd) > 0 && (j.File != "" || !s.takesEnvironment()); j.Changed {
		j.Env = nil
	} else {
		j.Unset = slices.DeleteFunc(j.Unset, func(name string) bool {
			return slices.ContainsFunc(j.Env, func(e string) bool { return strings.HasPrefix(e, name+"=") })
		})
	}
	return j, j.command(s, flags)
}

// takesEnvironment tells that etcd gets the variables with which it is started. A program that
// embeds an etcd reads none for it, a launcher may not hand them on, and a script's own win.
func (s Start) takesEnvironment() bool {
	return cmdline.IsEtcd(s.etcd[0]) && (cmdline.IsEtcd(s.argv[0]) || cmdline.IsShell(s.argv[0])) && len(s.joinVariables()) == 0
}

// command puts the flags into what is started.
func (j *Joining) command(s Start, flags []string) error {
	switch at := cmdline.Script(s.argv); {
	case s.script != "":
		return scriptTakes(s.script)
	case at < 0 && len(s.joinVariables()) > 0 && s.exports():
		return i18n.Errorf("a script that starts it (%s) itself sets %s: take that out there", strings.Join(append(s.sourced(), s.wrapper), ", "), s.joinVariables()[0])
	case s.configFile() == "" && strings.Contains(s.shellText(), "ETCD_CONFIG_FILE="):
		return i18n.Errorf("a script sets its ETCD_CONFIG_FILE: give etcd --config-file in the place of that")
	case at < 0 && j.Changed:
		own, _ := cmdline.Without(s.etcd, cmdline.Joins)
		j.Argv = slices.Concat(slices.DeleteFunc(slices.Clone(s.launcher()), assignsJoin), own, flags)
	case at >= 0 && len(s.etcd) == 0:
		return i18n.Errorf("it is started by a shell's script in which no etcd can be found: %.200q", s.argv[at])
	case at >= 0 && j.Changed:
		return j.shell(s, at, flags)
	}
	return nil
}

// shell adds flags to those in a shell's script. What a variable of it holds
// cannot be taken out, only outdone.
func (j *Joining) shell(s Start, at int, flags []string) error {
	var more []string
	for _, w := range s.etcd[1:] {
		switch name, _, _ := cmdline.Flag(w); name {
		case "discovery", "discovery-srv", "discovery-token":
			more = append(more, "--"+name+"=")
		case "discovery-endpoints":
			if !strings.Contains(s.argv[at], w) {
				return i18n.Errorf("it is told %s by a variable of a shell's script, and etcd takes no other way to its cluster beside it: take it out there", w)
			}
		}
	}
	for i := 0; i+1 < len(flags); i += 2 {
		more = append(more, flags[i]+"="+flags[i+1])
	}
	script, _ := cmdline.EditShell(s.argv[at], s.env, cmdline.Joins, more)
	j.Argv = slices.Clone(s.argv)
	j.Argv[at] = cmdline.Unset(script, s.env, s.joinVariables())
	return nil
}

// joinVariables are those that a script sets, of the ones that say which cluster is joined.
func (s Start) joinVariables() (names []string) {
	for _, set := range regexp.MustCompile(`\bETCD_\w+=`).FindAllString(s.shellText(), -1) {
		if name := strings.TrimSuffix(set, "="); joinsByVariable(set) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// exports tells that a script may hand its own variables on to etcd.
func (s Start) exports() bool {
	return regexp.MustCompile(`\b(export|allexport|set -\w*a)\b|\bETCD_\w+=[^\s;]*[ \t]+[^\s#]`).MatchString(s.shellText())
}

// scriptTakes tells whether a script of its own leaves it to the environment
// which cluster etcd is a member of.
func scriptTakes(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return i18n.Errorf("read the script that starts it: %w", err)
	}
	for _, flag := range []string{"--initial-cluster", "--discovery", "--config-file", "ETCD_INITIAL_CLUSTER=", "ETCD_DISCOVERY"} {
		if strings.Contains(string(b), flag) {
			return i18n.Errorf("it is started by %s, which itself says %s: start etcd from the unit, or leave that to ETCD_INITIAL_CLUSTER in its environment", path, strings.TrimSuffix(flag, "="))
		}
	}
	return nil
}

// Process gives the command of an ordinary process as it is for this start.
func (j Joining) Process(p cluster.Process) cluster.Process {
	p.Command, p.Env = j.Argv, slices.DeleteFunc(slices.Clone(p.Env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return slices.Contains(j.Unset, name)
	})
	p.Env = append(p.Env, j.Env...)
	return p
}

// DropIn gives the content of the two files, in the folder of a unit's drop-ins, that start
// it once so. The environment file comes last and therefore wins over the unit's own; where ExecStart itself
// holds the flags, which win over the environment, ExecStart is written anew.
func (j Joining) DropIn(dir string) (conf, env string) {
	for _, e := range j.Env {
		name, value, _ := strings.Cut(e, "=")
		env += name + "=" + cmdline.QuoteEnv(value) + "\n"
	}
	conf = "[Service]\nEnvironmentFile=" + filepath.Join(dir, node.OnceEnv) + "\n"
	if len(j.Unset) > 0 {
		conf += "UnsetEnvironment=" + strings.Join(j.Unset, " ") + "\n"
	}
	if j.Changed && len(j.Argv) > 0 {
		line := []string{cmdline.Quote(j.Prefix + j.Argv[0])}
		for _, a := range j.Argv[1:] {
			line = append(line, cmdline.Quote(a))
		}
		conf += "ExecStart=\nExecStart=" + strings.Join(line, " ") + "\n"
	}
	return conf, env
}

// joinConfig gives the text of etcd's configuration file with another initial cluster.
func joinConfig(from, initialCluster string) ([]byte, error) {
	b, err := os.ReadFile(from)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file: %w", err)
	}
	conf, err := staticpod.Fields(b)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file %s: %w", from, err)
	}
	maps.DeleteFunc(conf, func(name string, _ any) bool { return cmdline.Joins(name) })
	conf["initial-cluster"] = initialCluster
	conf["initial-cluster-state"] = "existing"
	return yaml.Marshal(conf)
}

// joinable tries whether such a start can be made of what starts the member.
func (s Start) joinable(m cluster.Member) error {
	const list = "a=http://a"
	if m.Run.StaticPod == "" {
		_, err := s.Join(list, m.DataDir)
		return err
	}
	b, err := staticpod.ReadFile(s.files[0])
	if err == nil {
		_, _, err = JoinManifest(b, list)
	}
	return err
}
