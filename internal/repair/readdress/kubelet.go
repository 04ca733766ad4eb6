package readdress

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/pki"
)

func joinWithoutComments(files []Change) string {
	var all strings.Builder
	for _, f := range files {
		all.WriteString(string(f.Data) + "\n")
	}
	return regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(all.String(), "")
}

// nodeIPs returns the addresses in --node-ip. It returns nil if there are conflicting flags,
// because it is not known which one takes effect.
func nodeIPs(kubelet []Change) []string {
	var values []string
	for _, m := range regexp.MustCompile(`--node-ip[= ]["']?([0-9a-fA-F.:,]+)`).FindAllStringSubmatch(joinWithoutComments(kubelet), -1) {
		values = append(values, m[1])
	}
	if values = slices.Compact(values); len(values) != 1 {
		return nil
	}
	return strings.Split(values[0], ",")
}

// nameToKeep returns the node name in the kubelet's certificate, if the kubelet would
// register under another name: the API server would refuse that.
func (h Host) nameToKeep(kubelet []Change) string {
	flags := joinWithoutComments(kubelet)
	hasOwnName := strings.Contains(flags, "hostname-override") || strings.Contains(flags, "cloud-provider")
	if hasOwnName || withNodeName(flags, "") == flags { // the second: kubeadm's flags, where the name would go, are missing
		return ""
	}
	data, _ := os.ReadFile(h.underRoot("/var/lib/kubelet/pki/kubelet-client-current.pem")) // if it is unreadable, the node name is unknown
	all, err := pki.ParsePEM(data)
	if err != nil {
		return ""
	}
	hostname := h.Hostname
	if hostname == "" {
		hostname, _ = os.Hostname()
	}
	name, ok := strings.CutPrefix(all[0].Subject.CommonName, "system:node:")
	if !ok || hostname == "" || strings.EqualFold(name, hostname) {
		return ""
	}
	return name
}

// withNodeName adds --hostname-override to kubeadm's kubelet flags.
func withNodeName(text, name string) string {
	const start = `KUBELET_KUBEADM_ARGS="`
	return strings.Replace(text, start, start+"--hostname-override="+name+" ", 1)
}
