package startup

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// JoinManifest returns the manifest with the initial cluster replaced. Everything else is preserved,
// including comments. same is true if the manifest already has these settings.
func JoinManifest(manifest []byte, initialCluster string) (out []byte, same bool, err error) {
	p, err := staticpod.Read(manifest)
	if err != nil {
		return nil, false, err
	}
	if len(p.Main().Words()) == 0 {
		return nil, false, i18n.Errorf("read manifest: its container has no command with etcd's flags")
	}
	start := ofPod(p)
	flags := cmdline.Flags(start.etcdArgv)
	_, hasOtherBootstrapFlags := cmdline.RemoveFlags(start.etcdArgv, func(f string) bool {
		return cmdline.IsBootstrapFlag(f) && f != "initial-cluster" && f != "initial-cluster-state"
	})
	if flags["initial-cluster"] == initialCluster && flags["initial-cluster-state"] == "existing" && !hasOtherBootstrapFlags && !slices.ContainsFunc(start.env, joinsByVariable) {
		return manifest, true, nil
	}
	if set := start.joinVariables(); len(set) > 0 && start.mayExport() {
		return nil, false, i18n.Errorf("read manifest: its script sets %s, which would conflict with etcd's flag: move the variable to the container's env", set[0])
	}
	if at := cmdline.ScriptIndex(start.argv); at >= 0 {
		if len(start.etcdArgv) == 0 {
			return nil, false, i18n.Errorf("read manifest: no etcd command found in its script: %.200q", start.argv[at])
		}
		if err := new(JoinSettings).addFlagsToScript(start, at, nil); err != nil {
			return nil, false, err
		}
	}
	return staticpod.WithFlags(manifest, cmdline.IsBootstrapFlag, []string{"--initial-cluster=" + initialCluster, "--initial-cluster-state=existing"})
}

// joinsByVariable reports whether an environment entry selects the cluster to join.
func joinsByVariable(e string) bool { return cmdline.IsBootstrapFlag(cmdline.FlagOf(e)) }

// assignsJoin reports whether a word in a command assigns a variable that selects the cluster.
func assignsJoin(word string) bool { return cmdline.IsAssignment(word) && joinsByVariable(word) }
