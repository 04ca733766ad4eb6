package export

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// file is where an object goes: definitions/NAME.yaml, cluster/RESOURCE.GROUP/NAME.yaml
// or namespaces/NAMESPACE/RESOURCE.GROUP/NAME.yaml.
func file(o objects.Object) string {
	name := safe(o.Name) + ".yaml"
	resource := o.Resource
	if o.Group != "" {
		resource += "." + o.Group
	}
	switch {
	case resource == "customresourcedefinitions.apiextensions.k8s.io":
		return filepath.Join(definitions, name)
	case o.Namespace == "":
		return filepath.Join(clusterWide, safe(resource), name)
	}
	return filepath.Join(namespaced, safe(o.Namespace), safe(resource), name)
}

// longest is how long a name may be before its end is told by a digest: file systems
// take 255 bytes.
const longest = 200

// safe makes a file name of an object's name that every file system takes and keeps
// apart from all others, also one that does not tell large letters from small ones. Two
// names never become one.
func safe(name string) string {
	var b strings.Builder
	for i := range len(name) {
		c := name[i]
		if c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.' && i > 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	out := b.String()
	if first, _, _ := strings.Cut(out, "."); reserved(first) {
		out = fmt.Sprintf("%%%02X", out[0]) + out[1:]
	}
	if len(out) > longest {
		sum := sha256.Sum256([]byte(name))
		out = fmt.Sprintf("%s%%%x", out[:longest-33], sum[:16])
	}
	return out
}

// reserved are the names of devices, which Windows takes with any ending.
func reserved(name string) bool {
	switch name {
	case "con", "prn", "aux", "nul":
		return true
	}
	return len(name) == 4 && (name[:3] == "com" || name[:3] == "lpt") && name[3] >= '0' && name[3] <= '9'
}
