package node

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// disableConf is the drop-in that keeps a unit from being started. A mask would not do:
// "systemctl mask --runtime" has no effect on a unit whose file lies in
// /etc/systemd/system, and neither form can be taken back without knowing whether a
// person had masked the unit before.
const disableConf = "90-salvor-fence.conf"

// DisablePaths are where that drop-in may lie: the first place lasts over a restart of the
// machine, the second is for one whose /etc cannot be written.
func DisablePaths(unit string) []string { return disablePaths("/", unit) }

func disablePaths(root, unit string) []string {
	var out []string
	for _, dir := range []string{"/etc/systemd/system", RunUnits} {
		out = append(out, filepath.Join(root, dir, UnitName(unit)+".d", disableConf))
	}
	return out
}

// UnitDisabled tells whether a unit is kept from being started so.
func UnitDisabled(unit string) bool {
	paths := DisablePaths(unit)
	return exists(paths[0]) || exists(paths[1])
}

// MemberDisabled tells whether the member's unit is.
func MemberDisabled(m cluster.Member) bool { return m.Run.Systemd != "" && UnitDisabled(m.Run.Systemd) }

// DisabledUnits gives those drop-ins of a machine whose files lie below root.
func DisabledUnits(root string) ([]string, error) {
	out := []string{}
	for _, pattern := range disablePaths(root, "*.service") {
		found, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			out = append(out, filepath.Join("/", strings.TrimPrefix(f, filepath.Clean(root))))
		}
	}
	return out, nil
}
