package k3s

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Role is the k3s subcommand that a unit runs.
type Role string

// The roles.
const (
	Server Role = "server"
	Agent  Role = "agent"
)

// OfMember reads the settings of the server that contains an embedded member.
func OfMember(root string, m cluster.Member) (Settings, error) { return Load(root, m.Run.Systemd) }

// OfNode reads the settings of a node's server or agent.
func OfNode(root string, n cluster.Node) (Settings, error) { return Load(root, n.Unit()) }

// Load reads the settings of the named unit. The error wraps fs.ErrNotExist if there is no such unit.
func Load(root, unit string) (Settings, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return Settings{}, i18n.Errorf("read the hostname: %w", err)
	}
	unit = strings.TrimSuffix(unit, ".service") + ".service"
	u, err := unitfile.Load(root, hostname, unit)
	if err != nil {
		return Settings{}, i18n.Errorf("read unit %s: %w", unit, err)
	}
	return OfUnit(root, hostname, u)
}

// OfUnit reads the settings of a unit. If a file is unreadable or invalid, it returns the error
// together with the settings in the other files. No error contains a setting's value.
func OfUnit(root, hostname string, u unitfile.Unit) (Settings, error) {
	s := Settings{Unit: u.Name, root: root, hostname: hostname, dir: u.Dir(), env: u.Env}
	var args []string
	if s.Program, s.Role, args = split(u.Command(), u.Env); s.Role == "" {
		return s, i18n.Errorf("unit %s does not run k3s", u.Name)
	}
	commandFile, variableFiles := s.readSources(u)
	for variable, name := range variables() {
		if value := cmdline.Lookup(u.Env, variable); value != "" {
			s.all = append(s.all, Setting{Name: name, Value: value, File: variableFiles[variable], Origin: FromEnvironment})
		}
	}
	flags := Settings{all: parseFlags(args, commandFile)}
	s.ConfigFile = s.absolute(cmp.Or(s.Env("K3S_CONFIG_FILE"), flags.Value("config"), DefaultConfigFile))
	err := s.readConfigFiles()
	s.all = append(s.all, flags.all...)
	if u.EnvFiles.Err != nil {
		err = i18n.Errorf("read environment of unit %s: %w", u.Name, u.EnvFiles.Err)
	}
	return s, err
}

// RoleOf returns the role in which a command runs k3s, or "" if it does not.
func RoleOf(argv []string) Role {
	_, role, _ := split(argv, nil)
	return role
}

// split finds k3s in a command, which may start it through a launcher or an inline shell script.
func split(argv, env []string) (program string, role Role, args []string) {
	commands := [][]string{argv}
	if i := cmdline.ScriptIndex(argv); i >= 0 {
		commands = cmdline.UnconditionalCommands(argv[i], env)
	}
	for _, words := range commands {
		at := slices.IndexFunc(words, func(w string) bool { return Role(w) == Server || Role(w) == Agent })
		if i := slices.IndexFunc(words[:max(at, 0)], isProgram); i >= 0 && startsRole(words[:i], words[i+1:at]) {
			return words[i], Role(words[at]), slices.Concat(words[i+1:at], words[at+1:])
		}
	}
	return "", "", nil
}

// startsRole checks the words before k3s, and those between it and the role. Other units mention both
// too, as in `tar -C /var/lib/rancher/k3s server` or `k3s kubectl logs server`.
func startsRole(before, between []string) bool {
	launchers := []string{"env", "nice", "ionice", "chrt", "taskset", "numactl", "nsenter", "ip"}
	isRun := len(before) == 0 || slices.Contains(launchers, filepath.Base(before[0]))
	return isRun && (len(between) == 0 || strings.HasPrefix(between[0], "-"))
}

// isProgram also accepts the names of release files, such as k3s-arm64.
func isProgram(word string) bool {
	name, _, _ := strings.Cut(filepath.Base(word), "-")
	return name == "k3s"
}

// readSources records the unit's files. It returns those that set its command and each variable.
func (s *Settings) readSources(u unitfile.Unit) (commandFile string, variableFiles map[string]string) {
	variableFiles = map[string]string{}
	for _, path := range slices.Concat(unitfile.Files(s.root, u.Name), u.EnvFiles.Paths) {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // package unitfile has skipped it too
		}
		file := filepath.Join("/", strings.TrimPrefix(path, filepath.Clean(s.root)))
		s.Files = append(s.Files, file)
		start := cmdline.ReadStart(cmdline.Service(string(text)), strings.NewReplacer())
		if len(start.Argv) > 0 {
			commandFile = file
		}
		if slices.Contains(u.EnvFiles.Paths, path) {
			start.Env = cmdline.EnvFile(string(text))
		}
		for _, assignment := range start.Env {
			name, _, _ := strings.Cut(assignment, "=")
			variableFiles[name] = file
		}
	}
	return commandFile, variableFiles
}

func parseFlags(args []string, file string) (out []Setting) {
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		name = longName(name)
		valueMayLookLikeFlag := strings.HasSuffix(name, "-arg") || strings.HasSuffix(name, "token")
		switch {
		case hasValue:
		case i+1 < len(args) && (valueMayLookLikeFlag || !strings.HasPrefix(args[i+1], "-")):
			i++
			value = args[i]
		default:
			value = "true"
		}
		out = append(out, Setting{Name: name, Value: value, File: file, Origin: FromFlag})
	}
	return out
}

// longName resolves a flag's alias (pkg/cli/cmds in k3s).
func longName(name string) string {
	aliases := map[string]string{"c": "config", "d": "data-dir", "i": "node-ip", "l": "log", "o": "write-kubeconfig", "s": "server", "t": "token"}
	return cmp.Or(aliases[name], name)
}

// variables maps environment variables to the flags that they set (pkg/cli/cmds in k3s).
func variables() map[string]string {
	return map[string]string{
		"K3S_URL": "server", "K3S_TOKEN": "token", "K3S_TOKEN_FILE": "token-file",
		"K3S_AGENT_TOKEN": "agent-token", "K3S_AGENT_TOKEN_FILE": "agent-token-file",
		"K3S_CLUSTER_INIT": "cluster-init", "K3S_CLUSTER_RESET": "cluster-reset",
		"K3S_DATA_DIR": "data-dir", "K3S_DATASTORE_ENDPOINT": "datastore-endpoint",
		"K3S_KUBECONFIG_OUTPUT": "write-kubeconfig", "K3S_LB_SERVER_PORT": "lb-server-port",
		"K3S_NODE_NAME": "node-name", "K3S_RESOLV_CONF": "resolv-conf", "K3S_VPN_AUTH_FILE": "vpn-auth-file",
		"AWS_ACCESS_KEY_ID": "etcd-s3-access-key", "AWS_SECRET_ACCESS_KEY": "etcd-s3-secret-key",
		"AWS_SESSION_TOKEN": "etcd-s3-session-token", "K3S_VPN_AUTH": "vpn-auth",
	}
}
