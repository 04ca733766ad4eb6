package cluster

import (
	"cmp"
	"time"
)

// Drill configures the test of a backup on a temporary control plane.
type Drill struct {
	// Schedule is a cron expression, in UTC, for when the agent runs a drill.
	Schedule string `json:"schedule,omitempty" yaml:"schedule,omitempty"`
	// Programs is a directory with the kube-apiserver and kube-scheduler binaries.
	Programs string `json:"programs,omitempty" yaml:"programs,omitempty"`
}

// Power configures the shutdown of the cluster.
type Power struct {
	// Last lists additional namespaces whose pods stop last, because other pods depend on them.
	Last []string `json:"last,omitempty" yaml:"last,omitempty"`
	// UPS is NAME@HOST[:PORT], as for NUT's upsc.
	UPS string `json:"ups,omitempty" yaml:"ups,omitempty"`
	// Margin is the battery runtime that should remain after a shutdown. The default is 2m.
	Margin Duration `json:"margin,omitzero" yaml:"margin,omitempty"`
	// Flicker is how long mains power must be off, or back on, before Salvor reacts. The default is 10s.
	Flicker Duration `json:"flicker,omitzero" yaml:"flicker,omitempty"`
}

// Heal configures self-healing: the repairs that may run without asking an operator.
type Heal struct {
	// May lists the approved repairs; if it is empty, healers only monitor. ApprovedBy names the person
	// who approved them.
	May        []Repair `json:"may,omitempty" yaml:"may,omitempty"`
	ApprovedBy string   `json:"approvedBy,omitempty" yaml:"approvedBy,omitempty"`
	// PerDay limits each kind of repair within 24 hours, across all healers. The default is 1.
	PerDay int `json:"perDay,omitempty" yaml:"perDay,omitempty"`
	// Every is the interval between observations. The default is 1m.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
	// GoneAfter is how long a host must be unreachable before a replacement is requested. The default
	// is 30m.
	GoneAfter Duration `json:"goneAfter,omitzero" yaml:"goneAfter,omitempty"`
	// Identity is an SSH key that the other hosts restrict to the command `salvor cluster heal peer`.
	Identity string `json:"identity,omitempty" yaml:"identity,omitempty"`
	// DespiteLogins allows repairs while a user has a terminal open on a control plane host.
	DespiteLogins bool `json:"despiteLogins,omitempty" yaml:"despiteLogins,omitempty"`
}

// Repair is a kind of repair that a healer can perform.
type Repair string

// The kinds of repair.
const (
	ReplaceMember     Repair = "replace-member"
	RenewCertificates Repair = "renew-certificates"
	ClearSpace        Repair = "clear-space"
	OrderMachine      Repair = "order-machine"
	JoinMachine       Repair = "join-machine"
	FollowPool        Repair = "follow-pool"
)

// Repairs returns every kind of repair.
func Repairs() []Repair {
	return []Repair{ReplaceMember, RenewCertificates, ClearSpace, OrderMachine, JoinMachine, FollowPool}
}

// Or returns d, or other if d is zero.
func (d Duration) Or(other time.Duration) time.Duration { return cmp.Or(time.Duration(d), other) }

// Standby makes a control plane the standby of another.
type Standby struct {
	// Of is the path of the primary's salvor.yaml.
	Of string `json:"of,omitempty" yaml:"of,omitempty"`
	// Every is the interval between refreshes of the standby's copy. The default is 5m.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
}

// Balancer describes the HAProxy in front of the API servers.
type Balancer struct {
	Hosts   []string `json:"hosts,omitempty" yaml:"hosts,omitempty"`
	Backend string   `json:"backend,omitempty" yaml:"backend,omitempty"`
	// File defaults to /etc/haproxy/haproxy.cfg, and Reload to `systemctl reload haproxy`.
	File   string   `json:"file,omitempty" yaml:"file,omitempty"`
	Reload []string `json:"reload,omitempty" yaml:"reload,omitempty"`
}
