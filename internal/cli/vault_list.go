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

func (a *app) language() i18n.Language { return i18n.Language(a.lang) }

// backupLine is one backup in a list.
type backupLine struct {
	ID       string          `json:"id"`
	Created  time.Time       `json:"created"`
	Cluster  catalog.Cluster `json:"cluster"`
	Revision int64           `json:"revision"`
	Salvaged bool            `json:"salvaged,omitempty"`
	Source   string          `json:"source,omitempty"`
	// Bytes is the size of all parts, Sealed what they take on a target.
	Bytes  int64          `json:"bytes"`
	Sealed int64          `json:"sealed"`
	Copies []catalog.Copy `json:"copies"`
	// Proven is the newest proof, if it passed.
	Proven *catalog.Proof `json:"proven,omitempty"`
	// Proof is "none", "passed" or "failed".
	Proof   string           `json:"proof"`
	Holds   []catalog.Hold   `json:"holds,omitempty"`
	Missing []noteLine       `json:"missing"`
	Trust   catalog.Trust    `json:"trust"`
	Members []catalog.Member `json:"members,omitempty"`
}

// listDocument is all that lies in a vault.
type listDocument struct {
	Backups  []backupLine  `json:"backups"`
	Problems []problemLine `json:"problems"`
}

// problemLine is something that is wrong in a vault.
type problemLine struct {
	Code   vault.ProblemCode `json:"code"`
	Target string            `json:"target,omitempty"`
	Backup string            `json:"backup,omitempty"`
	Object string            `json:"object,omitempty"`
	// Text says it in the language of --lang.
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
		Short: "List the backups of all targets, and what is wrong with them",
		Long: `Ls rebuilds the catalogue from the manifests that lie on the targets. It needs
no key. It exits with 3 when something is wrong: a target that does not answer,
a damaged or forged manifest, a copy that is gone; with 4 when no target answers.

` + exitCodes,
		Args: args(cobra.NoArgs),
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
		return wrong(cat)
	}
	if len(lines) == 0 {
		text := "no backup"
		if unseen(cat) {
			text = "no target answers: what there is, nobody knows"
		}
		if err := a.say("%s\n", a.word(text)); err != nil {
			return err
		}
	} else if err := a.backupRow(a.word("BACKUP"), a.word("AGE"), "REVISION", a.word("SEALED"), a.word("PROOF"), a.word("LACKS"), a.word("COPIES")); err != nil {
		return err
	}
	of := ""
	for _, l := range lines {
		if k := l.Cluster.Key(); severalClusters(lines) && k != of {
			of = k
			if err := a.say("cluster %s (%s)\n", orNone(l.Cluster.Name), k); err != nil {
				return err
			}
		}
		if err := a.backupRow(l.ID, i18n.Ago(max(0, time.Since(l.Created))), fmt.Sprint(l.Revision), i18n.Size(l.Sealed), a.word(l.Proof),
			fmt.Sprint(len(l.Missing)), a.copies(l)); err != nil {
			return err
		}
	}
	if len(lines) > 10 && !severalClusters(lines) { // the first lines have left the screen
		if err := a.say("%d backups; the newest %s (%s ago), %s\n", len(lines), lines[0].ID, i18n.Ago(max(0, time.Since(lines[0].Created))), a.newestProven(lines)); err != nil {
			return err
		}
	}
	a.warn(cat.Problems)
	return wrong(cat)
}

// backupRow writes one line of the list.
func (a *app) backupRow(cells ...string) error {
	for i, width := range []int{28, 10, -10, -10, 8, 7} {
		cells[i] = report.Pad(cells[i], width)
	}
	return a.say("%s\n", strings.Join(cells, " "))
}

func (a *app) newestProven(lines []backupLine) string {
	i := slices.IndexFunc(lines, func(l backupLine) bool { return l.Proven != nil })
	if i < 0 {
		return a.word("none proven")
	}
	return worded(a.spoken(), "the newest proven %s (%s ago)", lines[i].ID, i18n.Ago(max(0, time.Since(lines[i].Created))))
}

// severalClusters tells whether the backups are of more than one cluster.
func severalClusters(lines []backupLine) bool {
	return slices.ContainsFunc(lines, func(l backupLine) bool { return l.Cluster.Key() != lines[0].Cluster.Key() })
}

// copies writes where a backup lies.
func (a *app) copies(l backupLine) string {
	var all []string
	for _, c := range l.Copies {
		text := c.Target
		if c.Medium != "" {
			text += "/" + c.Medium
		}
		if c.State != catalog.Whole {
			text += fmt.Sprintf(" (%s)", a.word(string(c.State)))
		}
		all = append(all, text)
	}
	if len(l.Holds) > 0 {
		all = append(all, a.word("held"))
	}
	if l.Salvaged {
		all = append(all, a.word("salvaged"))
	}
	return strings.Join(all, ", ")
}

// wrong is findings, if anything is wrong in a catalogue; unseen, if no target
// answered: then nobody knows what there is.
func wrong(cat vault.Catalogue) error {
	if unseen(cat) {
		return workflow.ErrUnseen
	}
	if slices.ContainsFunc(cat.Problems, func(p vault.Problem) bool {
		return p.Code != vault.KeysFromVault && p.Code != vault.Leftover && !absentMedium(cat, p)
	}) {
		return errFindings
	}
	return nil
}

func unseen(cat vault.Catalogue) bool {
	return !slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool { return t.Err == nil })
}

// absentMedium tells a removable medium that is not in from a target that is
// down.
func absentMedium(cat vault.Catalogue, p vault.Problem) bool {
	return p.Code == vault.TargetDown && slices.ContainsFunc(cat.Targets, func(t vault.TargetState) bool {
		return t.Name == p.Target && t.Properties.Absent
	})
}
