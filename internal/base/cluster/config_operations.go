package cluster

import (
	"cmp"
	"math"
	"slices"
)

// Hooks are the operator's commands for machines. Each is a program with its arguments, in
// which {node}, {address}, {zone} and {providerID} stand for the machine's.
type Hooks struct {
	// Host is where they run; empty is a machine with an API server.
	Host string `json:"host,omitempty" yaml:"host,omitempty"`
	// Fence switches a machine off, and exits with 0 only once it is.
	Fence []string `json:"fence,omitempty" yaml:"fence,omitempty"`
	// PowerOn switches a machine on; it is repeated until that answers.
	PowerOn []string `json:"powerOn,omitempty" yaml:"powerOn,omitempty"`
	// Replace orders another machine in the place of one.
	Replace []string `json:"replace,omitempty" yaml:"replace,omitempty"`
}

// ApplicationKind is how an application is asked.
type ApplicationKind string

// The kinds.
const (
	AppPostgreSQL ApplicationKind = "postgresql"
	AppMySQL      ApplicationKind = "mysql"
	AppMariaDB    ApplicationKind = "mariadb"
	AppHTTP       ApplicationKind = "http"
	AppCommand    ApplicationKind = "command"
)

// Application is something that runs on the cluster and has to be well after a recovery.
type Application struct {
	Name string          `json:"name" yaml:"name"`
	Kind ApplicationKind `json:"kind" yaml:"kind"`
	// Namespace and Selector choose its pods, all of which are asked.
	Namespace string `json:"namespace" yaml:"namespace"`
	Selector  string `json:"selector" yaml:"selector"`
	// Container is the one to run in; empty is the pod's default.
	Container string `json:"container,omitempty" yaml:"container,omitempty"`
	// Port and Path are what kind http gets, Command what kind command runs.
	Port    int      `json:"port,omitempty" yaml:"port,omitempty"`
	Path    string   `json:"path,omitempty" yaml:"path,omitempty"`
	Command []string `json:"command,omitempty" yaml:"command,omitempty"`
	// Want is a text that the answer has to hold.
	Want string `json:"want,omitempty" yaml:"want,omitempty"`
	// Timeout bounds the check of one pod; 5m if left out.
	Timeout Duration `json:"timeout,omitzero" yaml:"timeout,omitempty"`
	// Priority 1 comes first, none last. Owner is whom to call.
	Priority int    `json:"priority,omitempty" yaml:"priority,omitempty"`
	Owner    string `json:"owner,omitempty" yaml:"owner,omitempty"`
}

// ByPriority gives the applications, the most important first.
func (c Config) ByPriority() []Application {
	return slices.SortedStableFunc(slices.Values(c.Applications), func(a, b Application) int {
		return cmp.Compare(cmp.Or(a.Priority, math.MaxInt), cmp.Or(b.Priority, math.MaxInt))
	})
}

// Watch has agents diagnose the cluster again and again.
type Watch struct {
	// Every is the pause between two looks; without it there are none.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
}

// WebhookFormat is a service with a form of its own.
type WebhookFormat string

// The services.
const (
	Alertmanager WebhookFormat = "alertmanager"
	Slack        WebhookFormat = "slack"
	DingTalk     WebhookFormat = "dingtalk"
	Feishu       WebhookFormat = "feishu"
	WeCom        WebhookFormat = "wecom"
)

// Runbook is what a cluster's handbook cannot find out.
type Runbook struct {
	// Keep has backups leave it on all targets, unsealed.
	Keep bool `json:"keep,omitempty" yaml:"keep,omitempty"`
	// KeyPlace says in words where the key to the backups is.
	KeyPlace string    `json:"keyPlace,omitempty" yaml:"keyPlace,omitempty"`
	Contacts []Contact `json:"contacts,omitempty" yaml:"contacts,omitempty"`
}

// Contact is somebody to call.
type Contact struct {
	Name  string `json:"name" yaml:"name"`
	Role  string `json:"role,omitempty" yaml:"role,omitempty"`
	Reach string `json:"reach" yaml:"reach"`
	// After is how long an outage lasts before that.
	After Duration `json:"after,omitzero" yaml:"after,omitempty"`
}
