package agent

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Options are the settings of Run that are not in salvor.yaml.
type Options struct {
	// Rank is this agent's position among the cluster's agents. If it is negative, the index of the
	// local host is used.
	Rank int
	// Once takes a single backup and returns.
	Once bool
	// LeaseTTL is how long a stalled agent keeps its lease, and LogRound how often it merges the
	// shipped log. LogClock supplies the timestamps of shipped entries. Zero selects the default.
	LeaseTTL, LogRound time.Duration
	LogClock           func() time.Time
	// ConfigFile is the path of salvor.yaml. If it is set, RunReloading parses the file only after a change.
	ConfigFile string
	// Configure, if set, is called with each configuration before the agent connects to any host.
	Configure func(cluster.Config)
}

// Run takes backups on the configured schedule until ctx is done.
func Run(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, o Options) error {
	peers := &peerServer{version: w.Version}
	defer peers.close()
	return run(ctx, w, cfg, o, peers)
}

func run(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, o Options, peers *peerServer) error {
	if o.Configure != nil {
		o.Configure(cfg)
	}
	store, err := OpenDir(backups.AgentStateDir(cfg))
	if err != nil {
		return err
	}
	defer store.Close()
	exporter := metrics.NewExporter()
	work := &agentWork{w: w, alerts: notify.New(w, cfg), cfg: cfg, metrics: exporter, publishVault: exporter.Publisher()}
	conf := Config{Cluster: cfg.Cluster, Who: w.By, Jitter: time.Duration(cfg.Backup.Jitter), Work: work, State: store, Log: w.Progress.Log, Metrics: exporter, Rank: o.Rank,
		Acquire: func(ctx context.Context) (Lease, error) {
			return acquireLease(ctx, localConfig(cfg), backups.LeaseKey, w.By, cmp.Or(o.LeaseTTL, backups.LeaseTTL))
		}}
	if conf.Rank < 0 {
		conf.Rank = max(0, slices.IndexFunc(cfg.Hosts, isLocal))
	}
	conf.Watched = cfg.Watch.Every > 0
	conf.ReadAlerts, conf.WriteAlerts = readAlertState(localConfig(cfg)), writeAlertState(localConfig(cfg))
	if work.alerts.Post != nil {
		work.alerts.Post = countFailures(work.alerts.Post, exporter)
	}
	conf.Notify = agentWebhook(work.alerts, w.Progress.Lang)
	if cfg.Backup.Schedule != "" {
		if conf.Schedule, err = cron.Parse(cfg.Backup.Schedule); err != nil {
			return err
		}
	}
	if cfg.Managed != nil {
		conf = forManaged(conf, time.Now())
	}
	scheduler, err := New(conf)
	if err != nil {
		return err
	}
	if o.Once {
		if err := scheduler.Once(ctx); !errors.Is(err, ErrTaken) {
			return err
		}
		w.Progress.Log.Info("another agent is already taking a backup")
		return nil
	}
	if err := peers.configure(ctx, cfg); err != nil {
		return err
	}
	return work.serve(ctx, scheduler, o)
}

// serve runs the scheduler, WAL shipping, the watcher and the drills until ctx is done.
func (a *agentWork) serve(ctx context.Context, scheduler *Agent, o Options) (err error) {
	w, cfg, state := a.w, a.cfg, backups.AgentStateDir(a.cfg)
	var health net.Listener
	if cfg.Backup.Listen != "" {
		// A failure to listen stops the agent, which would be presumed dead without its health endpoint.
		if health, err = net.Listen("tcp", cfg.Backup.Listen); err != nil {
			return i18n.Errorf("serve health and metrics: %w", err)
		}
		defer health.Close()
	}
	var background sync.WaitGroup
	defer background.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	a.awaitPeers = sync.OnceFunc(func() { awaitPeers(ctx, w, cfg) })
	if err := a.startShipping(ctx, &background, scheduler, o); err != nil {
		return err
	}
	if err := a.startWatch(ctx, &background, scheduler, state); err != nil {
		return err
	}
	background.Go(func() { a.runDrills(ctx) })
	go a.watchSpace(ctx, scheduler)
	w.Progress.Log.Info("backup schedule: %s (UTC); state directory: %s", cfg.Backup.Schedule, state)
	background.Go(func() {
		a.awaitPeers()
		a.awaitTimeline(ctx)
		_ = scheduler.Run(ctx) // it only returns the error of ctx
	})
	if health == nil {
		<-ctx.Done()
		return nil
	}
	return serveOn(ctx, health, scheduler.Handler())
}

func countFailures(post func(context.Context, notify.Event) error, m *metrics.Exporter) func(context.Context, notify.Event) error {
	return func(ctx context.Context, e notify.Event) error {
		err := post(ctx, e)
		if err != nil {
			m.NotificationFailed()
		}
		return err
	}
}

// agentWebhook returns the webhook for events about backups and the shipped log. A chat or alerting
// service shows the text without the event name, so the text is expanded to a full sentence in the
// operator's language.
func agentWebhook(n notify.Notifier, lang i18n.Language) func(context.Context, notify.Event) error {
	if !n.ForPeople {
		return n.Post
	}
	return func(ctx context.Context, e notify.Event) error {
		text := e.Explain()
		switch e.Event {
		case "failure":
			text = i18n.New("watch.failure", "The backup failed: %s", text)
		case "recovery":
			text = i18n.New("watch.recovery", "Backups are working again.")
		case "target-failure":
			text = i18n.New("watch.target-failure", "Target %s does not have the newest backup: %s", e.Target, text)
		case "target-recovery":
			text = i18n.New("watch.target-recovery", "Target %s is receiving backups again.", e.Target)
		}
		e.Text = text.In(lang)
		return n.Post(ctx, e)
	}
}
