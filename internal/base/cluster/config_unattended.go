package cluster

import (
	"cmp"
	"time"
)

// Drill is how backups are tried on a throwaway control plane.
type Drill struct {
	// Schedule is when the agent does it: cron, in UTC.
	Schedule string `json:"schedule,omitempty" yaml:"schedule,omitempty"`
	// Programs is a folder with kube-apiserver and kube-scheduler.
	Programs string `json:"programs,omitempty" yaml:"programs,omitempty"`
}

// Power is how the cluster is switched off.
type Power struct {
	// Last are more namespaces whose pods stop last, since others need them.
	Last []string `json:"last,omitempty" yaml:"last,omitempty"`
	// UPS is NAME@HOST[:PORT], as NUT's upsc takes it.
	UPS string `json:"ups,omitempty" yaml:"ups,omitempty"`
	// Margin is the battery's time that shall be left after a stop; 2m if left out.
	Margin Duration `json:"margin,omitzero" yaml:"margin,omitempty"`
	// Flicker is how long mains must be away, or back, to count; 10s if left out.
	Flicker Duration `json:"flicker,omitzero" yaml:"flicker,omitempty"`
}

// Heal is the standing approval of repairs that nobody is asked for.
type Heal struct {
	// May are the repairs; without any, healers only watch. ApprovedBy answers for them.
	May        []Repair `json:"may,omitempty" yaml:"may,omitempty"`
	ApprovedBy string   `json:"approvedBy,omitempty" yaml:"approvedBy,omitempty"`
	// PerDay bounds each kind of repair, of all healers, within 24 hours; 1 if left out.
	PerDay int `json:"perDay,omitempty" yaml:"perDay,omitempty"`
	// Every is the pause between looks; 1m if left out.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
	// GoneAfter is how long a machine is silent before another is ordered; 30m if left out.
	GoneAfter Duration `json:"goneAfter,omitzero" yaml:"goneAfter,omitempty"`
	// Identity is an SSH key that the other machines bind to `salvor heal peer`.
	Identity string `json:"identity,omitempty" yaml:"identity,omitempty"`
	// DespiteLogins heals also while a terminal is open on a control plane.
	DespiteLogins bool `json:"despiteLogins,omitempty" yaml:"despiteLogins,omitempty"`
}

// Repair is something that a healer can do.
type Repair string

// The repairs.
const (
	ReplaceMember     Repair = "replace-member"
	RenewCertificates Repair = "renew-certificates"
	ClearSpace        Repair = "clear-space"
	OrderMachine      Repair = "order-machine"
	JoinMachine       Repair = "join-machine"
	FollowPool        Repair = "follow-pool"
)

// Repairs gives all.
func Repairs() []Repair {
	return []Repair{ReplaceMember, RenewCertificates, ClearSpace, OrderMachine, JoinMachine, FollowPool}
}

// Or gives the duration, or another where it is left out.
func (d Duration) Or(other time.Duration) time.Duration { return cmp.Or(time.Duration(d), other) }

// Standby makes a control plane the standby of another.
type Standby struct {
	// Of is that one's salvor.yaml.
	Of string `json:"of,omitempty" yaml:"of,omitempty"`
	// Every is the pause between two copies; 5m if left out.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
}

// Balancer is the HAProxy before the API servers.
type Balancer struct {
	Hosts   []string `json:"hosts,omitempty" yaml:"hosts,omitempty"`
	Backend string   `json:"backend,omitempty" yaml:"backend,omitempty"`
	// File is /etc/haproxy/haproxy.cfg, and Reload `systemctl reload haproxy`, if left out.
	File   string   `json:"file,omitempty" yaml:"file,omitempty"`
	Reload []string `json:"reload,omitempty" yaml:"reload,omitempty"`
}
