package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/evidence"
)

// EvidenceDocument says where the collected evidence is stored.
type EvidenceDocument struct {
	// Case is the name of the case, and Dir is its directory.
	Case string `json:"case"`
	Dir  string `json:"dir"`
	// Pack is a gzipped tar file with the facts, diagnosis, report, evidence and SHA256SUMS.
	// `salvor diagnose --case` reads it.
	Pack string `json:"pack"`
}

// CaseEvidence returns `salvor case evidence`.
func CaseEvidence(sess *session.Session) *cobra.Command {
	var out string
	c := &cobra.Command{
		Use:         "evidence",
		Short:       "Save the cluster's current state for later analysis",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Save the facts, diagnosis, logs, manifests, unit files, certificates, file listings
with checksums, and kernel messages in a case directory, and pack them into one
archive. Keys, tokens and passwords are redacted before they leave their host. The
cluster is not changed. "salvor recover" collects the same evidence itself.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			fleet, err := sess.Fleet()
			if err != nil {
				return err
			}
			defer fleet.Close()
			name := workflow.NewCase(fleet)
			directory, err := sess.Workflow().BeginCase(c.Context(), fleet, name, workflow.Observe(c.Context(), fleet, workflow.DefaultTimeout, observe.HashSmall))
			if err != nil {
				return err
			}
			if err := sess.Workflow().WriteReports(directory); err != nil {
				return err
			}
			if out == "" {
				out = directory.Path(evidence.PackFile)
			}
			if err := evidence.Pack(directory, out); err != nil {
				return err
			}
			if sess.UI.IsJSON() {
				return sess.UI.JSON("Evidence", EvidenceDocument{directory.Name(), directory.Dir, out})
			}
			return sess.UI.Raw(directory.Dir + "\n" + out + "\n")
		},
	}
	c.Flags().StringVar(&out, "to", "", "write the archive to this file (default: evidence.tgz in the case directory)")
	return c
}
