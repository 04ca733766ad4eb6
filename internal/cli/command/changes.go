package command

import (
	"cmp"
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/history"
)

// ChangeList is the result of `salvor cluster changes`.
type ChangeList struct {
	// Hosts is empty for a managed cluster, and if a namespace, an object or a rewind was selected.
	Hosts []HostChanges `json:"hosts"`
	history.List
}

// HostChanges lists what has changed on one host since it last worked.
type HostChanges struct {
	Host string `json:"host"`
	// Recorded is when its last known good state was last updated. If that is unknown, so are most changes.
	Recorded cluster.Known[time.Time] `json:"recorded"`
	Changes  []cluster.SetupChange    `json:"changes,omitempty"`
}

// changeSelection holds the flags and arguments that both commands share.
type changeSelection struct {
	observe          flags.Observe
	scratch          flags.Scratch
	since, namespace string
	// rewind is a case, whose lost changes take the place of the history.
	rewind string
	// objects have the form KIND/NAME or KIND.
	objects []string
}

func (s *changeSelection) addFlags(c *cobra.Command) {
	c.Flags().StringVarP(&s.namespace, "namespace", "n", "", "only objects in this namespace")
	s.scratch.Add(c)
}

func (s changeSelection) query() (history.Query, error) {
	since, err := flags.Time("since", s.since)
	if err == nil && time.Until(since) > time.Minute {
		err = exit.Usagef("--since %s is in the future", s.since)
	}
	scope := changes.Scope{Namespace: s.namespace}
	for _, text := range s.objects {
		kind, name, named := strings.Cut(text, "/")
		if scope.Names = append(scope.Names, name); kind == "" || named && name == "" || strings.Contains(name, "/") {
			err = exit.Usagef("invalid object %q: use KIND/NAME, with -n NAMESPACE", text)
		}
	}
	if slices.Contains(scope.Names, "") { // a whole kind
		scope.Names = nil
	}
	return history.Query{Since: since, Objects: s.matches, Scope: scope, WholeNamespace: s.namespace != "" && len(s.objects) == 0, Scratch: s.scratch.Dir}, err
}

func (s changeSelection) matches(r worklist.Ref) bool {
	isSelected := len(s.objects) == 0
	for _, text := range s.objects {
		kind, name, _ := strings.Cut(text, "/")
		isSelected = isSelected || recreate.ParseKind(kind).Matches(r) && (name == "" || name == r.Name)
	}
	isNamedInCluster := len(s.objects) > 0 && r.Namespace == ""
	return isSelected && (s.namespace == "" || r.Home() == s.namespace || isNamedInCluster)
}

func (s *changeSelection) connect(ctx context.Context, sess *session.Session, purpose flags.Purpose) (*rpc.Fleet, error) {
	cfg, err := s.observe.Load(ctx, sess, purpose)
	if err != nil {
		return nil, err
	}
	return sess.Workflow().Fleet(cfg)
}

// Changes returns `salvor cluster changes`.
func Changes(sess *session.Session) *cobra.Command {
	var s changeSelection
	c := &cobra.Command{
		Use:   "changes [KIND/NAME]",
		Short: "List the changes to API objects and to the nodes' files, and who made them",
		Long: `List what people and their tools have created, edited and deleted, newest first. Pass
the IDs to "salvor undo". Secret values are not shown, and nothing is changed.

The objects' changes come from the shipped log and from an etcd member's WAL, so the API
may be down. On a managed cluster, they come from a comparison of its backups.

Each node's manifests, units, configuration files, host settings and program versions
are compared with the last known good state that its agent has recorded. Such a change
stays in the list until the program that reads it has started with it and worked for
five minutes. Check the list before a reboot.`,
		Example: `  salvor cluster changes
  salvor cluster changes --since 3h -n shop
  salvor cluster changes deploy/web -n shop`,
		Args: cobra.MaximumNArgs(1),
	}
	s.observe.AddFlags(c)
	s.addFlags(c)
	c.Flags().StringVar(&s.since, "since", "", "list the objects' changes since this `TIME`: 15:04, \"yesterday 15:04\", \"2026-01-02 15:04 UTC\", 2h or \"10 minutes ago\" (default: the last hour)")
	c.Flags().StringVar(&s.rewind, "rewind", "", "list the changes that the restore or downgrade of this `CASE` took away")
	c.RunE = func(c *cobra.Command, args []string) error {
		s.objects = args
		return runChanges(c.Context(), sess, &s)
	}
	return c
}

// listGCPercent limits the garbage of a long list, whose rows all stay in memory.
const listGCPercent = 50

func runChanges(ctx context.Context, sess *session.Session, s *changeSelection) error {
	q, err := s.query()
	if err != nil {
		return err
	}
	q.OnlyShown = true
	defer debug.SetGCPercent(debug.SetGCPercent(listGCPercent))
	fleet, err := s.connect(ctx, sess, flags.ForDiagnosis)
	if err != nil {
		return err
	}
	defer fleet.Close()
	all := ChangeList{Hosts: []HostChanges{}}
	var facts cluster.Facts
	var incomplete error
	listsFiles := fleet.Config.Managed == nil && s.namespace == "" && len(s.objects) == 0 && s.rewind == ""
	if listsFiles {
		facts = gather.ObserveWithIdentity(ctx, sess.Workflow(), fleet).Facts
	}
	for _, h := range facts.Hosts {
		all.Hosts = append(all.Hosts, HostChanges{h.Name, h.LastKnownGood(), changesWithIDs(h)})
		if facts.Config.IsControlPlane(h.Name) && !h.LastKnownGood().OK {
			incomplete = workflow.ErrUnobserved
		}
	}
	if all.List, err = s.read(ctx, sess, fleet, q); errors.Is(err, history.ErrNoSource) && listsFiles {
		incomplete = workflow.ErrUnobserved
	} else if err != nil {
		return err
	}
	if sess.UI.IsJSON() {
		return cmp.Or(sess.UI.JSON("ChangeList", all), incomplete)
	}
	return cmp.Or(showChanges(sess.UI, all, facts, s.undoFlags(sess, all.List)), incomplete)
}

// undoFlags returns the flags with which `salvor undo` finds the changes of a list.
func (s changeSelection) undoFlags(sess *session.Session, l history.List) string {
	words := sess.UndoFlags()
	if s.rewind != "" {
		words = append(rewindFlag(s.rewind), words...)
	} else if time.Since(l.Since) > longSearch-history.DefaultPeriod {
		words = append([]string{"--since", l.Since.Format(time.RFC3339)}, words...)
	}
	return strings.TrimRight(" "+strings.Join(words, " "), " ")
}
