package cli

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
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// backupLine is one backup in a list.
type backupLine struct {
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
	Missing []noteLine       `json:"missing"`
	Trust   catalog.Trust    `json:"trust"`
	Members []catalog.Member `json:"members,omitempty"`
}

// listDocument lists the backups in a vault and its problems.
type listDocument struct {
	Backups  []backupLine  `json:"backups"`
	Problems []problemLine `json:"problems"`
}

// problemLine is one problem in a vault.
type problemLine struct {
	Code   vault.ProblemCode `json:"code"`
	Target string            `json:"target,omitempty"`
	Backup string            `json:"backup,omitempty"`
	Object string            `json:"object,omitempty"`
	// Text describes the problem in the language of --lang.
	Text string `json:"text"`
}

func (a *app) backupLine(e catalog.Entry, level int) backupLine {
	m := e.Manifest
	l := backupLine{ID: m.ID, Created: m.Created, Cluster: m.Cluster, Revision: m.Revision, Salvaged: m.Salvaged, Source: m.Source,
		Copies: e.Copies, Proof: "none", Holds: e.Holds, Missing: a.noteLines(m.Missing), Trust: e.Trust, Members: m.Members}
	for _, p := range m.Parts {
		l.Bytes, l.Sealed = l.Bytes+p.Plain.Size, l.Sealed+p.Sealed.Size
	}
	if p, ok := e.Proven(level); ok {
		l.Proven, l.Proof = &p, "passed"
	} else if len(e.Proofs) > 0 {
		l.Proof = "failed"
	}
	return l
}

func (a *app) problemLines(problems []vault.Problem) []problemLine {
	all := []problemLine{}
	for _, p := range problems {
		all = append(all, problemLine{p.Code, p.Target, p.Backup, p.Object, backup.ProblemText(p).In(a.language())})
	}
	return all
}

func (a *app) vaultListCommand(o *vaultFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "ls",
		Short: "List the backups on all targets, and any problems",
		Long: `List the backups from the manifests on the targets. No key is needed. The exit code
is 3 if there is a problem, such as an unreachable target, a damaged or forged manifest,
or a missing copy. It is 4 if no target responds.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withVault(c.Context(), o, backup.Options{}, []string{"text", "json"}, a.vaultList)
		},
	}
}

func (a *app) vaultList(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
	cat, err := v.List(ctx)
	if err != nil {
		return err
	}
	lines := []backupLine{}
	for _, e := range cat.Entries {
		lines = append(lines, a.backupLine(e, v.Objectives.ProofLevel))
	}
	slices.SortStableFunc(lines, func(x, y backupLine) int { return strings.Compare(x.Cluster.Key(), y.Cluster.Key()) })
	if a.output == "json" {
		if err := report.JSON(a.out, "VaultList", listDocument{lines, a.problemLines(cat.Problems)}); err != nil {
			return err
		}
		return catalogError(cat)
	}
	if len(lines) == 0 {
		text := i18n.Textf("no backups")
		if noTargetResponded(cat) {
			text = i18n.Textf("cannot list backups: no target responds")
		}
		if err := a.printf("%s\n", text); err != nil {
			return err
		}
	} else if err := a.backupRow(a.sprintf("BACKUP"), a.sprintf("AGE"), "REVISION", a.sprintf("SIZE"), a.sprintf("PROOF"), a.sprintf("MISSING"), a.sprintf("COPIES")); err != nil {
		return err
	}
	of := ""
	for _, l := range lines {
		if k := l.Cluster.Key(); severalClusters(lines) && k != of {
			of = k
			if err := a.printf("cluster %s (%s)\n", nameOrNone(l.Cluster.Name), k); err != nil {
				return err
			}
		}
		if err := a.backupRow(l.ID, i18n.Ago(max(0, time.Since(l.Created))), fmt.Sprint(l.Revision), i18n.Size(l.Sealed), l.proofText().In(a.outputLanguage()),
			fmt.Sprint(len(l.Missing)), a.describeCopies(l)); err != nil {
			return err
		}
	}
	if len(lines) > 10 && !severalClusters(lines) { // the first lines have probably scrolled off the screen
		if err := a.printf("%d backups; the newest %s (%s ago), %s\n", len(lines), lines[0].ID, i18n.Ago(max(0, time.Since(lines[0].Created))), a.newestProven(lines)); err != nil {
			return err
		}
	}
	a.printVaultProblems(cat.Problems)
	return catalogError(cat)
}

// proofText returns the Proof field as a translatable message.
func (l backupLine) proofText() i18n.Text {
	switch l.Proof {
	case "passed":
		return i18n.Textf("passed")
	case "failed":
		return i18n.Textf("failed")
	}
	return i18n.Textf("none")
}

// backupRow prints one row of the backup table.
func (a *app) backupRow(cells ...string) error {
	for i, width := range []int{28, 10, -10, -10, 8, 7} {
		cells[i] = report.Pad(cells[i], width)
	}
	return a.printf("%s\n", strings.Join(cells, " "))
}

func (a *app) newestProven(lines []backupLine) string {
	i := slices.IndexFunc(lines, func(l backupLine) bool { return l.Proven != nil })
	if i < 0 {
		return a.sprintf("none proven")
	}
	return a.sprintf("the newest proven %s (%s ago)", lines[i].ID, i18n.Ago(max(0, time.Since(lines[i].Created))))
}

// severalClusters reports whether the backups belong to more than one cluster.
func severalClusters(lines []backupLine) bool {
	return slices.ContainsFunc(lines, func(l backupLine) bool { return l.Cluster.Key() != lines[0].Cluster.Key() })
}

// copyStateText returns the state of an unusable copy as a translatable message.
func copyStateText(s catalog.CopyState) i18n.Text {
	switch s {
	case catalog.Damaged:
		return i18n.Textf("damaged")
	case catalog.Incomplete:
		return i18n.Textf("incomplete")
	case catalog.Unavailable:
		return i18n.Textf("unavailable")
	}
	return i18n.Verbatim(string(s))
}

// describeCopies lists the targets that store a backup, and whether it is held or salvaged.
func (a *app) describeCopies(l backupLine) string {
	var all []string
	for _, c := range l.Copies {
		text := c.Target
		if c.Medium != "" {
			text += "/" + c.Medium
		}
		if c.State != catalog.Complete {
			text += fmt.Sprintf(" (%s)", copyStateText(c.State).In(a.outputLanguage()))
		}
		all = append(all, text)
	}
	if len(l.Holds) > 0 {
		all = append(all, a.sprintf("held"))
	}
	if l.Salvaged {
		all = append(all, a.sprintf("salvaged"))
	}
	return strings.Join(all, ", ")
}

// catalogError returns the error that selects the exit code: ErrUnseen if no target responded,
// or errFindings if the vault has a problem that needs attention.
func catalogError(cat vault.Catalogue) error {
	if noTargetResponded(cat) {
		return workflow.ErrUnobserved
	}
	if slices.ContainsFunc(cat.Problems, func(p vault.Problem) bool {
		return p.Code != vault.KeysFromVault && p.Code != vault.Leftover && !absentMedium(cat, p)
	}) {
		return errFindings
	}
	return nil
}

func noTargetResponded(cat vault.Catalogue) bool {
	return !slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool { return t.Err == nil })
}

// absentMedium reports whether a problem is only a removable medium that is not inserted.
func absentMedium(cat vault.Catalogue, p vault.Problem) bool {
	return p.Code == vault.TargetDown && slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool {
		return t.Name == p.Target && t.Properties.Absent
	})
}
