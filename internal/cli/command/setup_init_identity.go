package command

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

// AddIdentity records the cluster's identity in what init has found. Unless accept is set, it
// does not replace an identity that the file at path, its vault or an earlier case records:
// init may be running on the empty cluster that a kubelet has started.
func AddIdentity(ctx context.Context, sess *session.Session, found *discover.Found, path string, accept bool) error {
	cfg := found.Config
	old, _ := config.Load(path) // an incomplete file may still have an identity
	sameCluster := old.Cluster == cfg.Cluster || cluster.SharesURL(old.PeerURLs(), cfg.PeerURLs())
	if sameCluster && !accept {
		cfg.Cluster, cfg.Identity, cfg.Vault = old.Cluster, old.Identity, old.Vault
	}
	found.Config.Identity = cfg.Identity
	id, observation, err := survey.Identify(ctx, sess.Workflow(), cfg)
	if err != nil {
		found.Warn(i18n.Textf("cannot read the cluster's identity (%v); run `salvor setup init --new-cluster` later to record it", err))
		return ctx.Err()
	}
	rival, disputed := diagnose.RivalCopy(observation.Facts)
	confirmed := id.KubeSystemUID == observation.Facts.ExpectedIdentity().KubeSystemUID
	switch {
	case accept:
		found.Config.Identity = id
	case contradictsRecord(observation):
		found.Warn(i18n.Textf("the members hold a different cluster than before, so its identity was not recorded: run `salvor diagnose`, or `salvor setup init --new-cluster` if you rebuilt it on purpose"))
		if expectedUID := observation.Facts.ExpectedIdentity().KubeSystemUID; expectedUID != cfg.Identity.KubeSystemUID {
			found.Config.Identity = cluster.RecordedIdentity{KubeSystemUID: expectedUID}
		}
	case disputed && !confirmed:
		found.Warn(i18n.Textf("%s may hold a different cluster, so no identity was recorded: run `salvor diagnose`, or `salvor setup init --new-cluster` if the members hold the right one", cluster.PrintableLine(rival)))
	case id.KubeSystemUID != "":
		if id.KubeSystemUID == cfg.Identity.KubeSystemUID {
			id.Revision = max(id.Revision, cfg.Identity.Revision)
		}
		found.Config.Identity = id
	}
	return nil
}

// contradictsRecord reports whether the members hold a different cluster than the recorded one.
// An earlier case may be about a cluster that was retired long ago, so it counts only if the
// diagnosis accepts it as evidence.
func contradictsRecord(s workflow.Observation) bool {
	expected := s.Facts.ExpectedIdentity()
	recorded := expected.KubeSystemUID != "" && expected.Case == ""
	return s.Diagnosis.Replaced() || recorded && selection.HoldsUnexpected(s.Facts)
}

// recordIdentity writes the identity that the members hold now into an existing file.
func recordIdentity(ctx context.Context, sess *session.Session, path string) (cluster.Config, error) {
	cfg, err := config.Load(path)
	if err != nil {
		return cfg, err
	}
	withoutVault := cfg
	withoutVault.Vault = nil
	if cfg.Identity, _, err = survey.Identify(ctx, sess.Workflow(), withoutVault); err != nil {
		return cfg, err
	}
	if cfg.Identity.KubeSystemUID == "" {
		return cfg, i18n.WithHint(i18n.Errorf("no member's data contains the kube-system namespace"), "run `salvor diagnose` to find out what the cluster needs")
	}
	return cfg, config.SaveIdentity(path, cfg.Identity)
}

// acceptCluster implements `salvor setup init --new-cluster` for an existing salvor.yaml.
func acceptCluster(ctx context.Context, sess *session.Session, path string) error {
	cfg, err := recordIdentity(ctx, sess, path)
	if err != nil {
		return err
	}
	if cfg.Vault != nil {
		sess.UI.Noticef("Next: run `%s`, so that later recoveries restore this cluster and not the previous one.",
			cfg.AcceptCommand())
	}
	sess.UI.JSON("Init", InitResult{Path: path, Members: []discover.FoundMember{}})
	return sess.UI.Linef("%s now records the cluster with the kube-system UID %s, at revision %d.",
		path, cfg.Identity.KubeSystemUID, cfg.Identity.Revision)
}

// updateIdentity updates the identity in salvor.yaml after `salvor backup --new-cluster`. The
// vault's identity takes precedence anyway, so a failure to write the file is only a warning.
func updateIdentity(ctx context.Context, sess *session.Session, cfg cluster.Config) {
	if cfg.Identity.KubeSystemUID == "" {
		return
	}
	if _, err := recordIdentity(ctx, sess, sess.ConfigFile()); err != nil {
		sess.UI.Noticef("Warning: the identity in salvor.yaml was not updated: %s. Run `salvor setup init --new-cluster` to retry.", err)
	}
}
