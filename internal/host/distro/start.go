package distro

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// Starter describes how a member is stopped and started.
type Starter interface {
	// Lifecycle returns how long a member's process takes to stop and to start.
	Lifecycle() Lifecycle
	// WithoutForce returns the text of one of m's startup files without the settings that would remove
	// all other members; see cluster.NextStart.Forced. With an error, it returns the text unchanged.
	WithoutForce(m cluster.Member, file, text string) (string, error)
}

// NextStart predicts a local member's next start from its settings alone, without reading its data.
func NextStart(ctx context.Context, m cluster.Member) (cluster.NextStart, error) {
	return OfMember(m).NextStart(ctx, "", m, func() bootstrap.Entries { return nil })
}

// Forced returns the files that would make a member remove all others at its next start.
func Forced(ctx context.Context, m cluster.Member) ([]string, error) {
	next, err := NextStart(ctx, m)
	return next.Forced, err
}

// Lifecycle holds the limits for stopping and starting a member.
type Lifecycle struct {
	// StopGrace is how long the process may take to exit after SIGTERM. Without a quorum, it waits for
	// requests that never complete. SIGKILL loses nothing, because acknowledged writes are in the WAL.
	StopGrace time.Duration
	// StartTimeout is how long it may take to accept connections on its client port.
	StartTimeout time.Duration
	// StartPoll is the interval at which a starting unit is checked. Each check runs systemctl, which
	// competes with the start on a small host.
	StartPoll time.Duration
	// Restarts is how often systemd may restart it before the start counts as failed.
	Restarts int
}

// Lifecycle allows a minute for the start, because etcd opens its port before it loads its data.
func (units) Lifecycle() Lifecycle {
	return Lifecycle{StopGrace: 3 * time.Second, StartTimeout: time.Minute, StartPoll: 200 * time.Millisecond}
}

// PodStartTimeout is how long a static pod may take to start. That can include starting the kubelet
// and creating a sandbox.
const PodStartTimeout = 150 * time.Second

func (kubeadm) Lifecycle() Lifecycle {
	return Lifecycle{StopGrace: 3 * time.Second, StartTimeout: PodStartTimeout}
}

func (units) WithoutForce(_ cluster.Member, _, text string) (string, error) {
	return startup.WithoutForce(text), nil
}

// WithoutForce edits the manifest or etcd's configuration file.
func (kubeadm) WithoutForce(m cluster.Member, file, text string) (string, error) {
	if file != m.Run.StaticPod {
		return startup.WithoutForce(text), nil
	}
	next, same, err := staticpod.WithFlags([]byte(text), func(flag string) bool { return flag == cmdline.ForceNewCluster }, nil)
	if err != nil || same {
		return text, err
	}
	return string(next), nil
}
