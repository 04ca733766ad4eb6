package command

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// protectOptions holds the flags of `salvor protect`.
type protectOptions struct {
	protect.Request
	hosts  flags.Hosts
	task   caserun.TaskFlags
	remove bool

	managed      flags.Managed
	agent, image string
}

// Protect returns `salvor protect`.
func Protect(sess *session.Session) *cobra.Command {
	var o protectOptions
	c := &cobra.Command{
		Use:   "protect",
		Short: "Set up backups, log shipping and alerts for a cluster",
		Long: `Discover the cluster, create the keys, and install an agent on every control plane
node. The agents take and test-restore backups, ship etcd's log every second, and
watch the cluster. They reach each other on TCP port 9380, and get no SSH access.

The plan is shown first. It ends with a proven backup, a current log and a test
alert. salvor.yaml, the keys and a recovery sheet are written to the current
directory, or next to --config. On a terminal, you are asked for what is missing.

Run the command again after you edit salvor.yaml or upgrade Salvor. It changes only
what differs.

The nodes get only S3 credentials that you name for them, never those of your shell.
Add ?profile=NAME, ?credentials=FILE or ?instanceRole=true to the target, or enter a
key when asked. For a server other than Amazon's, add endpoint=URL. A directory is on
the nodes: each keeps a copy, unless they share it over NFS.

For a managed cluster such as EKS, GKE or AKS, pass --kubeconfig or --context. One
agent then backs up its objects through the API. With --image, it is a Deployment
in the cluster. Otherwise it runs on this machine: as a systemd unit if you are
root, or else with a command that is printed for you to run.`,
		Example: `  # Back up to a bucket and to a disk on each node, and send alerts to a chat
  salvor protect --host cp-1 --target 's3://bucket/prod?profile=salvor' --target /mnt/backup --webhook https://hooks.slack.com/services/TOKEN

  # Back up a managed cluster, with the agent as a Deployment
  salvor protect --kubeconfig ~/.kube/config --target 's3://bucket/prod?profile=salvor' --image registry.example/salvor:VERSION

  # Roll out this binary and the current salvor.yaml
  salvor protect

  # Remove the agents, and keep the backups
  salvor protect --remove`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.validateManaged(c); err != nil {
				return err
			}
			return o.run(c.Context(), sess)
		},
	}
	o.hosts.AddFlags(c)
	o.addManagedFlags(c)
	o.task.AddFlags(c)
	f := c.Flags()
	f.StringVar(&o.hosts.Name, "name", "", "name of a cluster that has no salvor.yaml yet (default: discovered)")
	f.StringArrayVar(&o.Targets, "target", nil, "where to store backups: s3://BUCKET/PREFIX, sftp://HOST/PATH or a directory; may be repeated, and adds to the targets in salvor.yaml")
	f.StringArrayVar(&o.RemoveTargets, "remove-target", nil, "stop storing backups on the target with this name or location, and keep those that are there; may be repeated")
	f.StringVar(&o.Webhook, "webhook", "", "`URL` to which alerts are sent")
	f.StringVar((*string)(&o.WebhookFormat), "webhook-format", "", "alertmanager, pagerduty, slack, teams, dingtalk, feishu, wecom or json (default: chosen from the URL)")
	f.DurationVar(&o.LockFor, "lock-for", 0, "how long an S3 target with lock=MODE protects each backup from deletion")
	f.StringVar(&o.Schedule, "schedule", "", "when to take backups, as a cron expression in UTC (default: hourly)")
	addLogEvery(c, &o.Request)
	f.StringVar(&o.Identity, "identity", "", "private key file that decrypts backups; created if missing (default: salvor-keys/recovery.key)")
	f.StringArrayVar(&o.Recipients, "recipient", nil, "encrypt backups for this age or SSH public key, instead of creating a private key; may be repeated")
	f.StringSliceVar(&o.Trusted, "trust", nil, "also trust the backups that an earlier setup has signed with these verification keys")
	f.StringVar(&o.KeyPlace, "key-place", "", "where you keep the private key, for the recovery sheet")
	f.BoolVar(&o.remove, "remove", false, "stop and remove the agents")
	return c
}

func addLogEvery(c *cobra.Command, r *protect.Request) {
	const usage = "how often to ship etcd's log, as a `DURATION` from 100ms to 1m, or 0 to ship none (default: 1s)"
	c.Flags().Func("log-every", usage, func(text string) error {
		every, err := time.ParseDuration(text)
		inRange := every == 0 || every >= 100*time.Millisecond && every <= time.Minute
		if err != nil || !inRange {
			return i18n.Errorf("must be between 100ms and 1m; 1s is typical, and 0 disables WAL shipping")
		}
		r.LogEvery = &every
		return nil
	})
}

// validate rejects invalid flags before any host is contacted.
func (o *protectOptions) validate() (err error) {
	if o.remove && (!reflect.ValueOf(o.Request).IsZero() || o.image != "") {
		return i18n.Errorf("--remove removes the agents altogether, and takes no settings such as --target")
	}
	for _, text := range o.Targets {
		_, invalid := protect.ParseTarget(text)
		err = errors.Join(err, invalid)
	}
	for _, text := range o.Recipients {
		_, invalid := crypt.ParseRecipient(text)
		err = errors.Join(err, invalid)
	}
	if o.Webhook != "" {
		_, invalid := protect.WebhookFormat(o.Webhook)
		err = errors.Join(err, invalid)
	}
	if o.Schedule != "" {
		_, invalid := cron.Parse(o.Schedule)
		err = errors.Join(err, invalid)
	}
	return err
}

func (o *protectOptions) run(ctx context.Context, sess *session.Session) error {
	if err := o.validate(); err != nil {
		return exit.UsageError(err)
	}
	o.Identity = flags.AbsolutePath(o.Identity)
	cfg, path, err := o.load(ctx, sess)
	if err != nil {
		return err
	}
	if cfg.Managed == nil && o.agent != "" {
		return errNotManaged
	}
	var setup *protect.Setup
	saved := false
	err = caserun.RunTaskOn(ctx, sess, cfg, o.task, func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		if setup, err = protect.InspectAs(ctx, r.Fleet, path, o.agent, o.image); err != nil {
			return p, err
		}
		if o.remove {
			return setup.PlanRemoval(ctx, r.CaseName)
		}
		if err := o.askForSettings(ctx, sess.UI, setup.Config); err != nil {
			return p, err
		}
		r.BeforeRun = func() error {
			if err := setup.Save(sess.UI.Language()); err != nil {
				return err
			}
			saved = true
			return setup.Upload(ctx, r.CaseName)
		}
		if p, err = setup.Plan(ctx, o.Request, r.CaseName); err != nil {
			return p, err
		}
		return p, showProtectSettings(sess.UI, setup)
	})
	if err != nil && saved {
		sess.UI.Noticef("%s has the new settings, but the agents may not. Complete the setup before you rely on it.", shortPath(path))
	}
	if err != nil || o.remove || o.task.DryRun {
		return err
	}
	if err := setup.Save(sess.UI.Language()); err != nil { // this machine may lack its files even if no plan ran
		return err
	}
	return showProtectResult(ctx, sess.UI, setup, saved)
}

// afterProtectRollback makes salvor.yaml describe the agents again, if p has set them up.
func afterProtectRollback(ctx context.Context, sess *session.Session, p plan.Plan) error {
	cfg, _ := sess.LoadConfig() // the case has its own configuration, so there may be none
	if p.Task != plan.TaskProtect || !protect.SameCluster(cfg, p.Config) || sess.ConfigFile() == agentsetup.ConfigFile {
		return nil
	}
	return sess.WithFleet(func(fleet *rpc.Fleet) error {
		setup, err := protect.Inspect(ctx, fleet, flags.AbsolutePath(sess.ConfigFile()))
		if err != nil {
			return err
		}
		return setup.FollowAgents(sess.UI.Language())
	})
}

// load returns the cluster's configuration, and the path at which the operator's copy belongs.
func (o *protectOptions) load(ctx context.Context, sess *session.Session) (cfg cluster.Config, path string, err error) {
	path = cmp.Or(sess.ConfigFile(), os.Getenv("SALVOR_CONFIG"), "salvor.yaml")
	cfg, err = config.Load(path)
	exists := !errors.Is(err, fs.ErrNotExist)
	if exists && err != nil {
		return cfg, "", err
	}
	if path == agentsetup.ConfigFile { // only a plan changes the agent's own file
		path = "salvor.yaml"
	}
	if path, err = filepath.Abs(path); err != nil {
		return cfg, "", err
	}
	if exists && o.hosts.Name != "" && o.hosts.Name != cfg.Cluster {
		return cfg, "", exit.Usagef("--name: the cluster is already named %s in %s", cfg.Cluster, path)
	}
	if o.managed.IsSet() {
		cfg, err = o.loadManaged(ctx, cfg, exists, path)
		return cfg, path, err
	}
	if exists && len(o.hosts.Addresses) == 0 {
		return cfg, path, nil
	}
	found, err := o.discover(ctx, sess)
	switch {
	case err != nil || !exists:
		return found, path, err
	case !cluster.SharesURL(cfg.PeerURLs(), found.PeerURLs()):
		return cfg, "", i18n.WithHint(i18n.Errorf("%s describes a different cluster than --host", path), "name a new file for this cluster with --config")
	}
	return protect.WithNewHosts(cfg, found), path, nil
}

// discover finds the cluster. If it is not on this machine and no host was given, it asks for one.
func (o *protectOptions) discover(ctx context.Context, sess *session.Session) (cluster.Config, error) {
	if o.agent != "" {
		return cluster.Config{}, errNotManaged
	}
	cfg, err := o.hosts.Discover(ctx, sess)
	if len(o.hosts.Addresses) > 0 || err == nil || ctx.Err() != nil || !o.mayAsk(sess.UI) {
		return cfg, err
	}
	if !errors.Is(err, discover.ErrNoMembers) {
		sess.UI.Progressf("%v", err)
	}
	host, askErr := sess.UI.Ask(ctx, i18n.Textf("A control plane node, as you would pass it to ssh: "))
	if askErr != nil || host == "" {
		return cfg, cmp.Or(askErr, err)
	}
	o.hosts.Addresses = []string{host}
	return o.hosts.Discover(ctx, sess)
}
