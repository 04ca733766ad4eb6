package local

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// hiddenProblem returns a defect that breaks a program's link although the program may be working.
func (h localHost) hiddenProblem(p cluster.Program, all []cluster.Program, t cluster.Trouble) i18n.Text {
	if p.Link == cluster.LinkKubelet {
		return h.unreadManifests(p, all)
	}
	if p.Link != cluster.LinkEtcd && p.Link != cluster.LinkAPIServer {
		return i18n.Text{}
	}
	if p.Link == cluster.LinkEtcd && !t.UnsafeStart.IsZero() {
		return t.UnsafeStart
	}
	for _, ca := range t.ReplacedCAs {
		if slices.ContainsFunc(h.setup().Files(p), func(i setup.Item) bool { return i.Name == ca }) {
			return i18n.Textf("the CA in %s was replaced, so whatever the earlier one issued is rejected", ca)
		}
	}
	if p.Link == cluster.LinkAPIServer {
		return h.rejectedProbe(p)
	}
	return i18n.Text{}
}

// rejectedProbe explains why the kubelet will keep restarting an API server that otherwise works.
func (h localHost) rejectedProbe(p cluster.Program) i18n.Text {
	manifest, _ := h.read(p.Manifest)
	if path := setup.RejectedProbe(manifest); path != "" {
		return i18n.Textf("with --anonymous-auth=false it rejects the kubelet's probe of %s, so the kubelet keeps restarting it", path)
	}
	return i18n.Text{}
}

// unreadManifests explains absent static pods by a kubelet that does not look for them where they are.
func (h localHost) unreadManifests(kubelet cluster.Program, all []cluster.Program) i18n.Text {
	i := slices.IndexFunc(all, func(p cluster.Program) bool { return p.Manifest != "" && !p.Running() && p.Problem.IsZero() })
	if i < 0 {
		return i18n.Text{}
	}
	settings, dir := h.kubeletSettings(), filepath.Dir(all[i].Manifest)
	acceptedSettings := kubelet.Running() && time.Since(kubelet.Since) > chain.CrashTime // invalid ones look empty
	switch read := node.Resolve(settings.StaticPodPath); {
	case settings.StaticPodPath == "" && acceptedSettings && len(settings.Files) > 0 && settings.Flags["manifest-url"] == "":
		return i18n.Textf("it has no staticPodPath, so it ignores the manifests in %s", dir)
	case settings.StaticPodPath != "" && read != node.Resolve(dir) && read != node.Resolve(all[i].Manifest):
		return i18n.Textf("its staticPodPath is %s, so it ignores the manifests in %s", settings.StaticPodPath, dir)
	}
	return i18n.Text{}
}

// registeredName returns the node name in the kubelet's certificate, unless the kubelet registers no Node.
func (h localHost) registeredName(f cluster.HostFacts) string {
	settings := h.kubeletSettings()
	optsOut := slices.ContainsFunc(settings.Files, func(name string) bool {
		text, _ := h.read(name) // it has just been read
		return registersNoNode.Match(text)
	})
	if optsOut || settings.Flags["register-node"] == "false" || h.combined() != nil {
		return ""
	}
	for _, c := range f.Node.Kubernetes.Value.Certs {
		if _, subject, isNode := strings.Cut(c.Certificate.Value.Subject, "CN=system:node:"); isNode && c.Role == "kubelet-client" {
			name, _, _ := strings.Cut(subject, ",")
			return name
		}
	}
	return ""
}

var registersNoNode = regexp.MustCompile(`registerNode"?: *false`)

// foreignCertificate explains a member that neither Salvor nor the node's API server can use, if its certificate has
// changed into one that its CA has not issued.
func foreignCertificate(f cluster.HostFacts) i18n.Text {
	if api := chain.APIResponse(chain.OwnAPIServer(f)); f.ClientProblem == "" || api != chain.Silent && api != chain.Unready {
		return i18n.Text{}
	}
	for _, m := range f.Members {
		for _, c := range m.Certificates {
			isChange := func(change cluster.SetupChange) bool { return change.Name == c.Value.Source }
			if !m.Live.OK && c.Value.Use == "server" && c.Value.Stranger && slices.ContainsFunc(f.Node.Setup.Value.Changes, isChange) {
				return i18n.Textf("%s has changed, and is now signed by an unknown authority", c.Value.Source)
			}
		}
	}
	return i18n.Text{}
}
