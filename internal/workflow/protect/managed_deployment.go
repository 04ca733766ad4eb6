package protect

import (
	"encoding/pem"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
)

const podKubeconfig = "kubeconfig"

// deployedFacts describes a Deployment like an agent on a host, so that its keys and settings are kept in the same way.
func deployedFacts(d agentdeploy.Deployed) agentsetup.Facts {
	f := agentsetup.Facts{Files: map[string]bundle.File{}, Status: agentsetup.Status{Started: d.Intact}}
	for name, data := range d.Files {
		f.Files[onHosts(name)] = bundle.File{Data: data}
	}
	for _, o := range d.Owned {
		f.Removable = append(f.Removable, o.Path)
	}
	return f
}

// prepareDeployment checks that a pod can work with the settings, and selects what Upload stages.
func (s *Setup) prepareDeployment(a *plan.ManagedAgent, want agentdeploy.Deployment) error {
	if want.Image == "" {
		return workflow.Usage(i18n.Errorf("the Deployment needs an image: copy Salvor's to your registry, and pass it with --image"))
	}
	for _, t := range s.Config.Vault.Targets {
		if !t.IsOnServer() {
			return workflow.Usage(i18n.Errorf("target %s: a Deployment cannot write to this machine: use an s3:// or sftp:// target", Location(t)))
		}
	}
	if s.Config.Drill.Schedule != "" {
		s.warnings = append(s.warnings, i18n.New("warning.no-drills-in-pod",
			"The Deployment runs no drills. Run `salvor backup drill` on this machine."))
	}
	if isServiceURL(s.secrets[webhookFile]) {
		a.TestAlert = false
		s.warnings = append(s.warnings, i18n.New("warning.webhook-in-cluster",
			"The webhook is inside the cluster, so no test alert is sent. To send one: %s",
			"kubectl -n salvor exec deployment/salvor-agent -- /salvor setup agent --test-webhook"))
	}
	staged := []bundle.File{{Data: want.Encode()}}
	if len(s.deployed.Files) > 0 {
		a.Deployed, staged = s.deployed.Digest(), append(staged, bundle.File{Data: s.deployed.Encode()})
	}
	if a.Started && a.Deployed == a.Settings {
		staged = nil
	}
	a.Verified, s.uploads[a.Host.Name] = a.Verified && s.deployed.Ready, staged
	return s.deployed.CheckNames()
}

// isServiceURL reports whether a webhook file names a Service, which only pods can resolve.
func isServiceURL(file []byte) bool {
	first, _, _ := strings.Cut(string(file), "\n")
	u, err := url.Parse(strings.TrimSpace(first))
	return err == nil && strings.HasSuffix(strings.TrimSuffix(u.Hostname(), ".cluster.local"), ".svc")
}

// dropPodSettings resets what settings taken from a Deployment have only for the pod.
func (s *Setup) dropPodSettings() {
	if s.Mode() == cluster.AgentDeployment && s.Config.Backup != nil {
		s.Config.Backup.Listen = defaultListen
	}
}

// trustedRoots returns this machine's CAs, or else those that the agent has. SSL_CERT_FILE adds to the
// system's bundle, because this process trusts /etc/ssl/certs even if the variable is set.
func (s *Setup) trustedRoots() []byte {
	roots := mergeCertificates(os.Getenv("SSL_CERT_FILE"), "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem")
	if len(roots) == 0 {
		return s.installedKey(agentdeploy.RootsFile)
	}
	return roots
}

// mergeCertificates returns each certificate in the PEM files once. It omits private keys.
func mergeCertificates(paths ...string) (merged []byte) {
	seen := map[string]bool{}
	for _, path := range paths {
		text, _ := os.ReadFile(path) // each file is optional
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if block.Type == "CERTIFICATE" && !seen[string(block.Bytes)] {
				seen[string(block.Bytes)] = true
				merged = append(merged, pem.EncodeToMemory(block)...)
			}
		}
	}
	return merged
}

// CopySecret makes private copies of the files in the Deployment's Secret. It runs in the init container.
func CopySecret() error {
	mounted, err := agentsetup.InspectDir(agentdeploy.SecretDir)
	if err == nil && len(mounted.Files) == 0 {
		return i18n.Errorf("%s: %w", agentdeploy.SecretDir, fs.ErrNotExist)
	}
	for path, f := range mounted.Files {
		err = errors.Join(err, durable.WriteFile(onHosts(filepath.Base(path)), f.Data, 0o600))
	}
	return err
}
