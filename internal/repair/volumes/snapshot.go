package volumes

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// PendingHandle stands in a plan for the handle of a disk that does not exist yet.
const PendingHandle = "(from hooks.createVolume)"

// ChooseZone returns a zone in which a pod could use a new disk: wanted if it is set, or else the old
// disk's zone, or else the one with the most usable nodes.
func ChooseZone(nodes []inventory.Node, wanted, old string) (string, error) {
	usable := map[string]int{}
	for _, n := range nodes {
		if n.Ready && !n.Cordoned && !slices.Contains(n.Taints, nodehealth.OutOfService) && n.Zone() != "" {
			usable[n.Zone()]++
		}
	}
	zones := slices.Sorted(maps.Keys(usable))
	switch preferred := cmp.Or(wanted, old); {
	case len(zones) == 0:
		return "", i18n.Errorf("no zone has a Ready, schedulable node that could use the new disk: run `salvor workloads nodes`")
	case usable[preferred] > 0:
		return preferred, nil
	case wanted != "":
		return "", i18n.Errorf("zone %s has no Ready, schedulable node: use one of %s", wanted, strings.Join(zones, ", "))
	}
	return slices.MaxFunc(zones, func(a, b string) int { return usable[a] - usable[b] }), nil
}

// IsID reports whether s can be a provider's ID for a disk or a snapshot. Such an ID is safe as an argument.
func IsID(s string) bool { return regexp.MustCompile(`^[\w/][\w.:/@#-]*$`).MatchString(s) }

// CreateCommand fills in the placeholders of hooks.createVolume.
func CreateCommand(hook []string, to Disk, caseName string) (command []string) {
	values := strings.NewReplacer("{snapshot}", to.Snapshot, "{zone}", to.Zone, "{volume}", edit.NameOf(caseName))
	for _, word := range hook {
		command = append(command, values.Replace(word))
	}
	return command
}

// pinToZone adds node affinity to a volume that has none, so that its pod is scheduled where the disk is.
func pinToZone(volume edit.Object, zone string) {
	term := edit.Object{"matchExpressions": []any{edit.Object{"key": "topology.kubernetes.io/zone", "operator": "In", "values": []string{zone}}}}
	edit.Edit{Fields: []edit.Field{edit.Set(nil, []any{term}, "spec", "nodeAffinity", "required", "nodeSelectorTerms")}}.Apply(volume)
}
