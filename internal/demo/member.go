package demo

import (
	"cmp"
	"context"
	"flag"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// memberFlags is a member's command line. It supports the few etcd flags that a recovery needs, which
// override the configuration file.
type memberFlags struct {
	config, guard string

	dataDir, name, cluster, state, token string
	forceNew                             bool
}

func parseMember(args []string) (memberFlags, error) {
	var m memberFlags
	f := flag.NewFlagSet("demo-member", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&m.config, "config-file", "", "etcd's configuration file")
	f.StringVar(&m.guard, "guard", "", "exit when the lock on this file is released")
	f.StringVar(&m.dataDir, "data-dir", "", "as in etcd")
	f.StringVar(&m.name, "name", "", "as in etcd")
	f.StringVar(&m.cluster, "initial-cluster", "", "as in etcd")
	f.StringVar(&m.state, "initial-cluster-state", "", "as in etcd")
	f.StringVar(&m.token, "initial-cluster-token", "", "as in etcd")
	f.BoolVar(&m.forceNew, "force-new-cluster", false, "as in etcd")
	if err := f.Parse(args); err != nil {
		return memberFlags{}, i18n.Errorf("parse member flags: %w", err)
	}
	if f.NArg() > 0 {
		return memberFlags{}, i18n.Errorf("parse member flags: unexpected argument %q", f.Arg(0))
	}
	if m.config == "" {
		return memberFlags{}, i18n.Errorf("parse member flags: --config-file is required")
	}
	return m, nil
}

// load reads etcd's configuration file, and overrides it with the flags that are set.
func (m memberFlags) load() (*embed.Config, error) {
	cfg, err := embed.ConfigFromFile(m.config)
	if err != nil {
		return nil, i18n.Errorf("read member configuration %s: %w", m.config, err)
	}
	cfg.Dir = cmp.Or(m.dataDir, cfg.Dir)
	cfg.Name = cmp.Or(m.name, cfg.Name)
	cfg.InitialCluster = cmp.Or(m.cluster, cfg.InitialCluster)
	cfg.ClusterState = cmp.Or(m.state, cfg.ClusterState)
	cfg.InitialClusterToken = cmp.Or(m.token, cfg.InitialClusterToken)
	cfg.ForceNewCluster = cfg.ForceNewCluster || m.forceNew
	return cfg, nil
}

// RunMember runs one etcd member in this process until ctx ends, SIGTERM or SIGINT arrives (then it
// stops cleanly and returns nil), or etcd fails. args are --config-file FILE (etcd's own configuration
// file), --guard FILE, and etcd's flags --data-dir, --name, --initial-cluster, --initial-cluster-state,
// --initial-cluster-token and --force-new-cluster.
//
// The member runs as long as another process holds the exclusive flock on the guard file, and exits
// when that process exits for any reason. As in etcd itself, some fatal errors exit the whole process
// with a message on standard error.
func RunMember(ctx context.Context, args []string) error {
	flags, err := parseMember(args)
	if err != nil {
		return err
	}
	cfg, err := flags.load()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	orphaned := make(chan error, 1)
	if flags.guard != "" {
		go func() { orphaned <- awaitGuard(flags.guard); exitAfterGrace() }()
	}
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return i18n.Errorf("start etcd member %s: %w", cfg.Name, err)
	}
	select {
	case <-ctx.Done():
		e.Close()
		return nil
	case err := <-orphaned:
		e.Close()
		return err
	case err := <-e.Err():
		return i18n.Errorf("run etcd member %s: %w", cfg.Name, err)
	case <-e.Server.StopNotify():
		return i18n.Errorf("run etcd member %s: it stopped unexpectedly", cfg.Name)
	}
}

const orphanGrace = 3 * time.Second

// exitAfterGrace exits the process if it has not stopped within orphanGrace. An orphaned member may
// be stuck in startup, waiting for its peers.
func exitAfterGrace() {
	time.Sleep(orphanGrace)
	os.Exit(1)
}
