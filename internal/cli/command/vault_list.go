package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// BackupLine is one backup in a list.
type BackupLine struct {
	ID       string          `json:"id"`
	Created  time.Time       `json:"created"`
	Cluster  catalog.Cluster `json:"cluster"`
	Revision int64           `json:"revision"`
	Salvaged bool            `json:"salvaged,omitempty"`
	Source   string          `json:"source,omitempty"`
	// Bytes is the total size of all parts. Sealed is their size as stored on a target.
	Bytes  int64          `json:"bytes"`
	Sealed int64          `json:"sealed"`
	Copies []catalog.Copy `json:"copies"`
	// Proven is the newest test restore, if it passed.
	Proven *catalog.Proof `json:"proven,omitempty"`
	// Proof is "none", "passed" or "failed".
	Proof   string           `json:"proof"`
	Holds   []catalog.Hold   `json:"holds,omitempty"`
	Missing []NoteLine       `json:"missing"`
	Trust   catalog.Trust    `json:"trust"`
	Members []catalog.Member `json:"members,omitempty"`

	// failed means that the backup was test-restored, but is not proven.
	failed bool
}

// VaultListDocument lists the backups in a vault and its problems.
type VaultListDocument struct {
	Backups  []BackupLine  `json:"backups"`
	Problems []ProblemLine `json:"problems"`
}

// ProblemLine is one problem in a vault.
type ProblemLine struct {
	Code   vault.ProblemCode `json:"code"`
	Target string            `json:"target,omitempty"`
	Backup string            `json:"backup,omitempty"`
	Object string            `json:"object,omitempty"`
	// Text describes the problem in the language of --lang.
	Text string `json:"text"`
}

func newBackupLine(ui *console.UI, e catalog.Entry, level int) BackupLine {
	m := e.Manifest
	l := BackupLine{ID: m.ID, Created: m.Created, Cluster: m.Cluster, Revision: m.Revision, Salvaged: m.Salvaged, Source: m.Source,
		Copies: e.Copies, Proof: "none", Holds: e.HoldsAt(time.Now()), Missing: noteLines(ui, m.Missing), Trust: e.Trust, Members: m.Members}
	for _, p := range m.Parts {
		l.Bytes, l.Sealed = l.Bytes+p.Plain.Size, l.Sealed+p.Sealed.Size
	}
	if p, ok := e.Proven(level); ok {
		l.Proven, l.Proof = &p, "passed"
	} else if len(e.Proofs) > 0 {
		l.failed, l.Proof = true, "failed"
	}
	return l
}

func problemLines(ui *console.UI, problems []vault.Problem) []ProblemLine {
	all := []ProblemLine{}
	for _, p := range problems {
		all = append(all, ProblemLine{p.Code, p.Target, p.Backup, p.Object, backup.ProblemText(p).In(ui.Language())})
	}
	return all
}

func vaultListCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	return &cobra.Command{
		Use:   "ls",
		Short: "List the backups on all targets, and any problems",
		Long: `List the backups from the manifests on the targets. No key is needed. The exit code
is 3 if there is a problem, such as an unreachable target, a damaged or forged manifest,
or a missing copy. It is 4 if no target responds.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return vaultFlags.WithVault(c.Context(), sess, backup.Options{AnySigner: true}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
				return runVaultList(ctx, sess.UI, v)
			})
		},
	}
}

func runVaultList(ctx context.Context, ui *console.UI, v *backup.Vault) error {
	cat, err := v.List(ctx)
	if err != nil {
		return err
	}
	lines := []BackupLine{}
	for _, e := range cat.Entries {
		lines = append(lines, newBackupLine(ui, e, v.Objectives.ProofLevel))
	}
	slices.SortStableFunc(lines, func(x, y BackupLine) int { return strings.Compare(x.Cluster.Key(), y.Cluster.Key()) })
	ui.JSON("VaultList", VaultListDocument{lines, problemLines(ui, cat.Problems)})
	digits := 10 // the revisions of GKE have 19
	for _, l := range lines {
		digits = max(digits, len(fmt.Sprint(l.Revision)))
	}
	if len(lines) == 0 {
		text := i18n.Textf("no backups")
		if noTargetResponded(cat) {
			text = i18n.Textf("cannot list backups: no target responds")
		}
		ui.Printf("%s\n", text)
	} else {
		printBackupRow(ui, digits, ui.Sprintf("BACKUP"), ui.Sprintf("AGE"), "REVISION", ui.Sprintf("SIZE"), ui.Sprintf("PROOF"), ui.Sprintf("MISSING"), ui.Sprintf("COPIES"))
	}
	currentCluster := ""
	for _, l := range lines {
		if k := l.Cluster.Key(); severalClusters(lines) && k != currentCluster {
			currentCluster = k
			ui.Printf("cluster %s (%s)\n", console.NameOrNone(l.Cluster.Name), k)
		}
		printBackupRow(ui, digits, l.ID, i18n.Ago(max(0, time.Since(l.Created))), fmt.Sprint(l.Revision), i18n.Size(l.Sealed), l.proofText().In(ui.OutputLanguage()),
			fmt.Sprint(len(l.Missing)), describeCopies(ui, l))
	}
	if len(lines) > 10 && !severalClusters(lines) { // the first lines have probably scrolled off the screen
		ui.Printf("%d {backup|backups}; the newest %s (%s ago), %s\n", len(lines), lines[0].ID, i18n.Ago(max(0, time.Since(lines[0].Created))), newestProven(ui, lines))
	}
	printVaultProblems(ui, cat.Problems)
	return catalogError(cat)
}

// proofText returns the Proof field as a translatable message.
func (l BackupLine) proofText() i18n.Text {
	switch {
	case l.Proven != nil:
		return i18n.Textf("passed")
	case l.failed:
		return i18n.Textf("failed")
	}
	return i18n.Textf("none")
}

// printBackupRow prints one row of the backup table. A negative width aligns right.
func printBackupRow(ui *console.UI, revisionWidth int, cells ...string) {
	for i, width := range []int{28, 10, -revisionWidth, -10, 8, 7} {
		cells[i] = report.Pad(cells[i], width)
	}
	ui.Printf("%s\n", strings.Join(cells, " "))
}

func newestProven(ui *console.UI, lines []BackupLine) string {
	i := slices.IndexFunc(lines, func(l BackupLine) bool { return l.Proven != nil })
	if i < 0 {
		return ui.Sprintf("none proven")
	}
	return ui.Sprintf("the newest proven %s (%s ago)", lines[i].ID, i18n.Ago(max(0, time.Since(lines[i].Created))))
}

// severalClusters reports whether the backups belong to more than one cluster.
func severalClusters(lines []BackupLine) bool {
	return slices.ContainsFunc(lines, func(l BackupLine) bool { return l.Cluster.Key() != lines[0].Cluster.Key() })
}

// describeCopies lists the targets that store a backup, and whether it is held or salvaged.
func describeCopies(ui *console.UI, l BackupLine) string {
	var all []string
	for _, c := range l.Copies {
		text := c.Target
		if c.Medium != "" {
			text += "/" + c.Medium
		}
		if c.State != catalog.Complete {
			text += fmt.Sprintf(" (%s)", backups.CopyStateText(c.State).In(ui.OutputLanguage()))
		}
		all = append(all, text)
	}
	if len(l.Holds) > 0 {
		all = append(all, ui.Sprintf("held"))
	}
	if l.Salvaged {
		all = append(all, ui.Sprintf("salvaged"))
	}
	return strings.Join(all, ", ")
}

// catalogError returns the error that selects the exit code: ErrUnobserved if no target responded,
// or exit.ErrFindings if the vault has a problem that needs attention.
func catalogError(cat vault.Catalogue) error {
	if noTargetResponded(cat) {
		return workflow.ErrUnobserved
	}
	needsAttention := func(p vault.Problem) bool {
		return p.Code != vault.KeysFromVault && p.Code != vault.Leftover && !isAbsentMedium(cat, p)
	}
	if slices.ContainsFunc(cat.Problems, needsAttention) {
		return exit.ErrFindings
	}
	return nil
}

func noTargetResponded(cat vault.Catalogue) bool {
	return !slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool { return t.Err == nil })
}

// isAbsentMedium reports whether a problem is only a removable medium that is not inserted.
func isAbsentMedium(cat vault.Catalogue, p vault.Problem) bool {
	return p.Code == vault.TargetDown && slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool {
		return t.Name == p.Target && t.Properties.Absent
	})
}
